precondition {
  condition     = !contains(concat([host.os.id], host.os.like), "fedora")
  error_message = "The module postgresql needs Debian's packages, so it cannot run on ${host.os.id}. Use the kinds dnf, file and service."
}

data "secret" "password" {
  id      = "${var.name}-database"
  version = var.password_version
}

data "command" "cluster" {
  run     = ["sh", "-c", file("cluster.sh"), "golem-postgresql-cluster", local.dir, local.conf]
  default = ""
}

locals {
  versions = { bullseye = 13, bookworm = 15, trixie = 17, jammy = 14, noble = 16, resolute = 18 }
  version  = coalesce(var.server_version, lookup(local.versions, host.os.codename, 0))
  dir      = "/etc/postgresql/${local.version}/main"
  conf     = "${local.dir}/conf.d/50-${var.name}"
  files    = { "${local.conf}.conf" = var.settings, "${local.conf}.start.conf" = var.start_settings }
  dumps    = "/var/backups/postgresql/${var.name}"
  check    = "/usr/local/sbin/golem-postgresql-check"

  is_given     = nonsensitive(var.given_password != null)
  has_password = local.is_given || var.password != false
  password     = local.is_given ? var.given_password : local.has_password ? data.secret.password.value : null
  is_unasked   = !local.is_given && var.password == null ? true : null
  url_password = local.is_given ? replace(urlencode(coalesce(var.given_password, "-")), "+", "%20") : data.secret.password.value

  # A cluster that the package is yet to create has Debian's defaults.
  cluster  = split(" ", coalesce(data.command.cluster.stdout, "${local.dir} 5432 on"))
  port     = tonumber(local.cluster[1])
  url_port = local.port == 5432 ? "" : ":${local.port}"
  has_tls  = contains(["on", "true", "yes", "1"], lower(lookup(merge(var.settings, var.start_settings), "ssl", local.cluster[2])))

  # The first line that matches decides. A role with "+" includes its members; golem grants through the roles golem_LEVEL_NAME.
  listen      = "${local.dir}/conf.d/40-golem-clients.conf"
  hba_region  = "clients-of-${var.name}"
  method      = "md5" # uses SCRAM for a user with such a hash; scram-sha-256 would refuse a user with an MD5 hash
  grant_roles = [for level in ["read", "write", "all"] : "golem_${level}_${var.name}"]
  users       = join(",", concat(["+${var.name}"], [for role in local.grant_roles : length(role) <= 63 ? "+${role}" : "+${substr(role, 0, 50)}_${substr(sha256(var.name), 0, 12)}"]))
  hba = concat(
    [for network in local.clients : "${local.has_tls ? "hostssl" : "host"} \"${var.name}\" ${local.users} ${network} ${local.method}\n"],
    [for network in ["127.0.0.1/32", "::1/128"] : "host \"${var.name}\" +${var.name} ${network} ${local.method}\n"],
    ["host \"${var.name}\" +${var.name} all reject\n"],
  )

  # Somebody may have dropped the database.
  reopen = "SELECT format('GRANT CONNECT ON DATABASE %I TO PUBLIC', datname) FROM pg_database WHERE datname = '${var.name}' \\gexec"

  # Other users may rely on a database that is in use. The tables of extensions are no sign of that.
  close_unused = join(" ", [
    "DO $$ BEGIN IF NOT EXISTS (SELECT FROM pg_class c WHERE relkind IN ('r', 'p', 'f', 'v', 'm') AND oid >= 16384",
    "AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e'))",
    "THEN REVOKE CONNECT ON DATABASE \"${var.name}\" FROM PUBLIC; END IF; END $$",
  ])
  is_open = "SELECT has_database_privilege('public', '${var.name}', 'CONNECT')"

  # A reload does not say that it skipped a setting.
  settings_hold = <<-EOT
    DO $$ DECLARE bad text; BEGIN
      SELECT string_agg(name, ', ') INTO bad FROM pg_file_settings WHERE error IS NOT NULL AND sourcefile = '${local.conf}.conf';
      IF bad IS NOT NULL THEN RAISE 'the server reads % only when it starts: write it in start_settings', bad; END IF;
    END $$
  EOT

  # Nor does a reload say that it refused pg_hba.conf. ALTER SYSTEM and later files can override listen_addresses.
  clients_hold = <<-EOT
    DO $$ DECLARE bad text; BEGIN
      SELECT string_agg(format('line %s: %s', line_number, error), '; ') INTO bad FROM pg_hba_file_rules
        WHERE error IS NOT NULL AND (type IS NULL OR '${var.name}' = ANY (database));
      IF bad IS NOT NULL THEN RAISE 'pg_hba.conf, %', bad; END IF;
      SELECT sourcefile INTO bad FROM pg_settings WHERE name = 'listen_addresses' AND setting ~ '^(localhost|127[0-9.]+|::1|[, ])*$';
      IF FOUND THEN RAISE 'the server listens only on this host: change listen_addresses in %', bad; END IF;
    END $$
  EOT
}

precondition {
  condition     = length(var.settings) + length(var.start_settings) + length(var.clients) == 0 || local.version != 0
  error_message = "The module does not know this release's PostgreSQL. Write server_version, like 17."
}

precondition {
  condition     = length(var.clients) == 0 || local.cluster[0] == local.dir
  error_message = "The host's cluster is in ${local.cluster[0]}. For clients, the module needs one called main, and its version in server_version."
}

apt "postgresql" {}

file "settings" { # a setting that only a start loads goes into start_settings
  for_each = local.files
  when     = length(each.value) > 0
  path     = each.key
  content  = join("", [for key, value in each.value : "${key} = '${replace(replace(value, "\\", "\\\\"), "'", "''")}'\n"])
  group    = issensitive(jsonencode(each.value)) ? "postgres" : null
  mode     = issensitive(jsonencode(each.value)) ? "0640" : null
  validate = ["/usr/lib/postgresql/${local.version}/bin/postgres", "-C", "work_mem", "-D", "/", "--config-file=%s"]
}

# All blocks with clients share this file. A server that names its address would not listen on it if that comes up late in a boot.
file "listen" {
  when    = length(local.clients) > 0
  path    = local.listen
  content = "listen_addresses = '*'\n"
}

region "clients" {
  when    = length(local.clients) > 0
  path    = "${local.dir}/pg_hba.conf"
  name    = local.hba_region
  content = join("", local.hba)
  before  = "^"
}

service "postgresql" {
  state      = "running"
  enabled    = true
  reload_on  = ["file:${local.conf}.conf", "region:${local.dir}/pg_hba.conf:${local.hba_region}"]
  restart_on = ["file:${local.conf}.start.conf", "file:${local.listen}"]
}

database_user "owner" {
  name             = var.name
  password         = local.password
  default_password = local.is_unasked
}

database "database" {
  name       = var.name
  owner      = var.name
  encoding   = var.encoding
  extensions = var.extensions
}

# By default it has no guard, so it runs once, and an apply with nothing to do starts no psql for it.
command "private" {
  description = "close the database ${var.name} to other users${var.private == true ? "" : ", if it has no tables"}"

  when      = var.private != false
  name      = "private-database-${var.name}"
  global    = true
  user      = "postgres"
  on_change = "rerun"
  run       = var.private == true ? ["psql", "-Xc", "REVOKE CONNECT ON DATABASE \"${var.name}\" FROM PUBLIC"] : ["psql", "-Xc", local.close_unused, var.name]
  found     = var.private == true ? null : ["psql", "-XAtc", local.is_open]
  undo      = var.private == true ? ["sh", "-c", "echo \"$0\" | psql -X -v ON_ERROR_STOP=1", local.reopen] : ["sh", "-c", "test \"$1\" = f || echo \"$0\" | psql -X -v ON_ERROR_STOP=1", local.reopen, "%s"]
  unless    = var.private == true ? ["sh", "-c", "psql -XAtc \"$0\" | grep -qx f", local.is_open] : null
}

# The scripts need a golem that lasts. /proc/self/exe is the golem that applies this scroll.
command "golem" {
  description = "keep golem on the host, for the dumps of ${var.name}"

  name   = "golem-for-postgresql-${var.name}"
  global = true
  run    = ["/proc/self/exe", "for-module", "install", "postgresql-${var.name}"]
  unless = ["/proc/self/exe", "for-module", "is-installed", "postgresql-${var.name}"]
  undo   = ["sh", "-c", "rm -f $0/golem $0/version $0/.golem-* $0/.new-* && if test -d $0; then rmdir --ignore-fail-on-non-empty $0; fi", "/usr/local/lib/golem-postgresql-${var.name}"]
}

file "/usr/local/sbin/golem-postgresql-restore" {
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
  when  = var.dump_schedule != null
  path  = local.dumps
  owner = "postgres"
  group = "postgres"
  mode  = "0700"
}

# The module restic dumps the database under this name. On a new host, this step restores it.
dataset "database" {
  name   = "postgresql-${var.name}"
  ignore = [local.dumps]
}

process "dump" {
  when     = var.dump_schedule != null
  name     = "dump-${var.name}"
  command  = concat(["./dump.sh", var.name, local.dumps, tostring(var.dumps_kept)], var.changing_tables)
  bundle   = { "dump.sh" = file("dump.sh") }
  user     = "postgres"
  after    = ["postgresql"]
  schedule = var.dump_schedule
}

check "tcp" {
  description = "PostgreSQL accepts connections"

  address = "127.0.0.1:${local.port}"
}

check "command" {
  description = "PostgreSQL uses the declared settings"

  when = length(var.settings) > 0
  run  = ["runuser", "-u", "postgres", "--", "env", "-C", "/", "psql", "-Xc", join(" ", [for line in split("\n", local.settings_hold) : trimspace(line)])]
}

check "command" {
  description = "PostgreSQL admits the clients of ${var.name}"

  when = length(local.clients) > 0
  run  = ["runuser", "-u", "postgres", "--", "env", "-C", "/", "psql", "-Xc", join(" ", [for line in split("\n", local.clients_hold) : trimspace(line)])]
}

check "command" {
  description = "the database ${var.name} has a recent dump"

  when    = var.dump_schedule != null
  run     = [local.check, var.name, coalesce(var.dump_schedule, "never")]
  monitor = true
}

output "url" {
  description = "How an application on this host connects, with the password."
  value       = local.has_password ? "postgresql://${var.name}:${local.url_password}@127.0.0.1${local.url_port}/${var.name}" : "postgresql://${local.url_port}/${var.name}"
}

output "password" {
  description = "The user's given or generated password, or null."
  value       = local.password
}

output "port" {
  description = "The server's port."
  value       = local.port
}
