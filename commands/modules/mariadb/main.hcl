precondition {
  condition     = !contains(concat([host.os.id], host.os.like), "fedora")
  error_message = "The module mariadb needs Debian's packages, so it cannot run on ${host.os.id}. Use the kinds dnf, file and service."
}

data "secret" "password" {
  id      = "${var.name}-database"
  version = var.password_version
}

# The server's version, if it is installed, and "certificate" if a file of settings other than the module's names one.
data "command" "server" {
  run     = length(var.clients) == 0 ? ["true"] : ["sh", "-c", file("server.sh"), "golem-mariadb-server", local.conf]
  default = ""
}

locals {
  conf  = "/etc/mysql/mariadb.conf.d/70-${var.name}.cnf"
  dumps = "/var/backups/mariadb/${var.name}"
  check = "/usr/local/sbin/golem-mariadb-check"

  settings = join("", concat(["[mariadbd]\n"], [for key, value in var.settings : "${key} = \"${replace(value, "/[\"\\\\]/", "\\$0")}\"\n"]))

  is_given     = nonsensitive(var.given_password != null)
  has_password = local.is_given || var.password != false
  password     = local.is_given ? var.given_password : local.has_password ? data.secret.password.value : null
  is_unasked   = !local.is_given && var.password == null ? true : null
  url_password = local.is_given ? replace(urlencode(coalesce(var.given_password, "-")), "+", "%20") : data.secret.password.value

  # The user has an account for each client. MariaDB wants a netmask, and reads the netmask 0.0.0.0 as none.
  listen = "/etc/mysql/mariadb.conf.d/65-golem-clients.cnf"
  account_hosts = [
    for network in local.clients :
    network == "0.0.0.0/0" ? "%" : can(regex("^[0-9.]+/32$|:", network)) ? cidrhost(network, 0) : "${cidrhost(network, 0)}/${cidrnetmask(network)}"
  ]

  # From 11.4 on, MariaDB makes a certificate itself. Who writes the setting ssl has chosen.
  is_old_system = try(tonumber(host.os.version_id) < { debian = 13, ubuntu = 25 }[host.os.id], false)
  is_old_server = try(tonumber(format("%d%02d", regex("(\\d+)\\.(\\d+)\\.", data.command.server.stdout)...)) < 1104, local.is_old_system)
  sets_tls      = anytrue([for key in nonsensitive(keys(var.settings)) : can(regex("^(skip[-_])?ssl([-_]cert)?$", key))])
  lacks_tls     = local.is_old_server && !local.sets_tls && !strcontains(data.command.server.stdout, "certificate")

  # An account with a wildcard, from before the module, would admit other hosts.
  clients_hold = <<-EOT
    BEGIN NOT ATOMIC
      DECLARE bad TEXT DEFAULT (
        SELECT CONCAT('The account ${var.name}@', MIN(Host), ' admits other hosts, too. Drop or lock it') FROM mysql.global_priv
        WHERE User = '${var.name}' AND Host REGEXP '[%_]' AND Priv NOT REGEXP '"account_locked": ?true' AND ${!contains(local.account_hosts, "%")});
      IF @@skip_networking OR @@bind_address REGEXP '^(localhost|127[0-9.]+|::1|[, ])+$' THEN
        SET bad = 'The server listens only on this host. Look for bind-address and skip-networking in /etc/mysql';
      END IF;
      IF bad IS NOT NULL THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = bad; END IF;
    END
  EOT
}

apt "mariadb-server" {}

file "settings" {
  when    = length(var.settings) > 0
  path    = local.conf
  content = local.settings
  group   = issensitive(local.settings) ? "mysql" : null
  mode    = issensitive(local.settings) ? "0640" : null

  # With --help, the server reads its settings and ends. The empty directory keeps it away from the data.
  validate = ["sh", "-c", "d=$(mktemp -d) && trap 'rm -r $d' EXIT && mariadbd --defaults-file=\"$0\" --datadir=$d -W0 --help --verbose >/dev/null", "%s"]
}

# All blocks with clients share this file. A server that names its address would not start if that comes up late in a boot.
file "listen" {
  when    = length(local.clients) > 0
  path    = local.listen
  content = "[mariadbd]\nbind-address = *\n"
}

service "mariadb" {
  state      = "running"
  enabled    = true
  restart_on = ["file:${local.conf}", "file:${local.listen}"]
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
  password = local.password
  grants   = { (var.name) = "all" }

  default_password = local.is_unasked
}

database_user "client" {
  for_each    = toset(local.account_hosts)
  name        = var.name
  engine      = "mariadb"
  host        = each.key
  password    = local.password
  grants      = { (var.name) = "all" }
  require_tls = var.require_tls

  default_password = local.is_unasked

  refuse = !var.require_tls || !local.lacks_tls ? null : {
    harm  = "this MariaDB offers no TLS, so the data of its clients would cross the network in clear text"
    cures = ["require_tls = false # the network is private", "settings = { ssl_cert = \"/FILE\", ssl_key = \"/FILE\" } # offer TLS"]
  }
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
  description = "MariaDB admits the clients of ${var.name}, and no other host"

  when = length(local.clients) > 0
  run = [
    "env", "HOME=/root", "mariadb", "--protocol=socket", "--host=localhost", "--skip-ssl-verify-server-cert", "--delimiter=//",
    "--execute", join(" ", [for line in split("\n", local.clients_hold) : trimspace(line)]),
  ]
}

check "command" {
  description = "the database ${var.name} has a recent dump"

  when    = var.dump_schedule != null
  run     = [local.check, var.name, coalesce(var.dump_schedule, "never")]
  monitor = true
}

output "url" {
  description = "How an application on this host connects, with the password."
  value       = local.has_password ? "mysql://${var.name}:${local.url_password}@127.0.0.1/${var.name}" : "mysql://${var.name}@localhost/${var.name}"
}

output "password" {
  description = "The user's given or generated password, or null."
  value       = local.password
}
