# PostgreSQL with one database, and a role that owns it.
name = "postgresql"

variable "database" {
  description = "The name of the database, and of the role that owns it."
  type        = string
  default     = "app"
}

variable "settings" {
  description = "Settings that the server reads while it runs."
  type        = map(string)
  default     = { work_mem = "8MB" }
}

variable "start_settings" {
  description = "Settings that the server reads only when it starts. A change restarts it."
  type        = map(string)
  default     = { shared_buffers = "128MB" }
}

locals {
  version = { bullseye = "13", bookworm = "15", trixie = "17" }[host.os.codename]
  conf    = "/etc/postgresql/${local.version}/main/conf.d"
}

apt "postgresql" {}

file "settings" {
  path    = "${local.conf}/50-golem.conf"
  content = join("", [for name, value in var.settings : "${name} = '${value}'\n"])
}

file "start" {
  path    = "${local.conf}/50-golem-start.conf"
  content = join("", [for name, value in var.start_settings : "${name} = '${value}'\n"])
}

service "postgresql.service" {
  state      = "running"
  enabled    = true
  reload_on  = ["file:${local.conf}/50-golem.conf"]
  restart_on = ["file:${local.conf}/50-golem-start.conf"]
}

command "role" {
  run    = ["createuser", var.database]
  undo   = ["dropuser", "--if-exists", var.database]
  unless = ["psql", "--quiet", "--command", "SET ROLE \"${var.database}\""]
  user   = "postgres"
}

command "database" {
  run    = ["createdb", "--owner", var.database, var.database]
  undo   = ["dropdb", "--if-exists", var.database]
  unless = ["psql", "--quiet", "--dbname", var.database, "--command", "SELECT 1"]
  user   = "postgres"
}
