# A whole server: an application with its database behind HTTPS, a container, and what keeps them safe.
name = "server"

policy { on_worse = "rollback" }

variable "repository" { type = string }
variable "domain" { default = "localhost" }
variable "acme" {
  type    = string
  default = null
}
variable "admins" {
  type    = map(list(string))
  default = {}
}
variable "backup_repository" { default = null }
variable "backup_password" {
  type      = string
  default   = null
  sensitive = true
}
variable "restore" { default = null }
variable "take_over" { default = false }

scroll "admins" {
  source = "./modules/admins"
  admins = var.admins
}

scroll "sshd" {
  source = "./modules/sshd"
}

scroll "firewall" {
  source = "./modules/firewall"
  tcp    = [22, 80, 443]
}

scroll "updates" {
  source = "./modules/auto-updates"
}

scroll "database" {
  source = "./modules/postgresql"
  name   = "shop"
}

scroll "app" {
  source     = "./modules/python-app"
  needs      = ["database"]
  name       = "shop"
  repository = var.repository
  command    = ["python", "app.py"]
  env        = { DATABASE_URL = scroll.database.url }
  after      = ["postgresql"]
  port       = 8000
  health     = "/health"
  domain     = var.domain
}

scroll "certificate" {
  source  = "./modules/certificate"
  domains = [var.domain]
  acme    = var.acme
}

scroll "site" {
  source      = "./modules/site"
  domains     = [var.domain]
  proxy       = scroll.app.url
  static      = scroll.app.static
  health      = "/health"
  certificate = scroll.certificate.files
}

scroll "tools" {
  source  = "./modules/compose"
  project = "tools"
  compose = file("compose.yaml")
}

scroll "backup" {
  when       = var.backup_repository != null
  source     = "./modules/restic"
  repository = var.backup_repository
  password   = var.backup_password
  restore    = var.restore
  take_over  = var.take_over
}
