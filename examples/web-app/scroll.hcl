# An application from a git repository, with its database and a generated password, behind nginx.
name = "web-app"

policy { on_worse = "rollback" }

variable "repository" {
  description = "The application's repository. It has an app.py that reads PORT and DATABASE_URL."
  type        = string
}

variable "app" {
  description = "The name of the account, the service, the database and its user."
  type        = string
  default     = "shop"
}

variable "port" {
  description = "Where nginx listens."
  type        = number
  default     = 8080
}

variable "password_version" {
  description = "Raise it to give the database and the application a new password."
  type        = number
  default     = 1
}

scroll "database" {
  source           = "./modules/postgresql"
  name             = var.app
  password_version = var.password_version
}

scroll "app" {
  source               = "./modules/python-app"
  needs                = ["database"]
  name                 = var.app
  repository           = var.repository
  requirements         = null
  packages             = ["python3-psycopg2"]
  system_site_packages = true
  command              = ["python", "app.py"]
  env                  = { DATABASE_URL = scroll.database.url }
  after                = ["postgresql"]
  port                 = 8000
  health               = "/health"
}

scroll "site" {
  source  = "./modules/site"
  name    = var.app
  domains = ["localhost"]
  port    = var.port
  proxy   = scroll.app.url
  health  = "/health"
}
