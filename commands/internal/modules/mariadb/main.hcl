data "secret" "password" {
  id      = "${var.name}-database"
  version = var.password_version
}

locals {
  conf  = "/etc/mysql/mariadb.conf.d/70-${var.name}.cnf"
  dumps = "/var/backups/mariadb/${var.name}"
  check = "/usr/local/sbin/golem-mariadb-check"
}

apt "mariadb-server" {}

file "settings" {
  when    = length(var.settings) > 0
  path    = local.conf
  content = join("", concat(["[mariadbd]\n"], [for key, value in var.settings : "${key} = \"${replace(value, "/[\"\\\\]/", "\\$0")}\"\n"]))

  # With --help, the server reads its settings and ends. The empty directory keeps it away from the data.
  validate = ["sh", "-c", "d=$(mktemp -d) && trap 'rm -r $d' EXIT && mariadbd --defaults-file=\"$0\" --datadir=$d -W0 --help --verbose >/dev/null", "%s"]
}

service "mariadb" {
  state      = "running"
  enabled    = true
  restart_on = ["file:${local.conf}"]
}

database "database" {
  name      = var.name
  engine    = "mariadb"
  encoding  = var.encoding
  collation = var.collation
}

database_user "owner" {
  name     = var.name
  engine   = "mariadb"
  password = var.password ? data.secret.password.value : null
  grants   = { (var.name) = "all" }
}

# The scripts need a golem that lasts. /proc/self/exe is the golem that applies this scroll.
command "golem" {
  description = "keep golem on the host, for the dumps of ${var.name}"

  name   = "golem-for-mariadb-${var.name}"
  global = true
  run    = ["/proc/self/exe", "for-module", "install", "mariadb-${var.name}"]
  unless = ["/proc/self/exe", "for-module", "is-installed", "mariadb-${var.name}"]
  undo   = ["sh", "-c", "rm -f $0/golem $0/version $0/.golem-* $0/.new-* && if test -d $0; then rmdir --ignore-fail-on-non-empty $0; fi", "/usr/local/lib/golem-mariadb-${var.name}"]
}

file "/usr/local/sbin/golem-mariadb-restore" {
  source = "restore.sh"
  mode   = "0755"
  diff   = "brief"
}

file "check" {
  when   = var.dump_schedule != null
  path   = local.check
  source = "check.sh"
  mode   = "0755"
  diff   = "brief"
}

directory "dumps" {
  when = var.dump_schedule != null
  path = local.dumps
  mode = "0700"
}

# The module restic dumps the database under this name. On a new host, this step restores it.
dataset "database" {
  name   = "mariadb-${var.name}"
  ignore = [local.dumps]
}

process "dump" {
  when     = var.dump_schedule != null
  name     = "dump-${var.name}"
  command  = concat(["./dump.sh", var.name, local.dumps, tostring(var.dumps_kept)], var.changing_tables)
  bundle   = { "dump.sh" = file("dump.sh") }
  user     = "root" # sets HOME, for a login in /root/.my.cnf
  after    = ["mariadb"]
  schedule = var.dump_schedule
}

check "tcp" {
  description = "MariaDB accepts connections"

  address = "127.0.0.1:3306"
}

check "command" {
  description = "the database ${var.name} has a recent dump"

  when    = var.dump_schedule != null
  run     = [local.check, var.name, coalesce(var.dump_schedule, "never")]
  monitor = true
}

output "url" {
  description = "How an application on this host connects, with the password."
  value       = var.password ? "mysql://${var.name}:${data.secret.password.value}@127.0.0.1/${var.name}" : "mysql://${var.name}@localhost/${var.name}"
}

output "password" {
  description = "The user's generated password, or null."
  value       = var.password ? data.secret.password.value : null
}
