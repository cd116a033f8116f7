data "secret" "password" {
  id      = "${var.name}-database"
  version = var.password_version
}

locals {
  versions = { bullseye = 13, bookworm = 15, trixie = 17, jammy = 14, noble = 16, resolute = 18 }
  version  = coalesce(var.server_version, lookup(local.versions, host.os.codename, 0))
  conf     = "/etc/postgresql/${local.version}/main/conf.d/50-${var.name}"
  files    = { "${local.conf}.conf" = var.settings, "${local.conf}.start.conf" = var.start_settings }
  dumps    = "/var/backups/postgresql/${var.name}"
  check    = "/usr/local/sbin/golem-postgresql-check"

  # Somebody may have dropped the database.
  reopen = "SELECT format('GRANT CONNECT ON DATABASE %I TO PUBLIC', datname) FROM pg_database WHERE datname = '${var.name}' \\gexec"

  # A reload does not say that it skipped a setting.
  settings_hold = <<-EOT
    DO $$ DECLARE bad text; BEGIN
      SELECT string_agg(name, ', ') INTO bad FROM pg_file_settings WHERE error IS NOT NULL AND sourcefile = '${local.conf}.conf';
      IF bad IS NOT NULL THEN RAISE 'the server reads % only when it starts: write it in start_settings', bad; END IF;
    END $$
  EOT
}

precondition {
  condition     = length(var.settings) + length(var.start_settings) == 0 || local.version != 0
  error_message = "The module does not know this release's PostgreSQL. Write server_version, like 17."
}

apt "postgresql" {}

file "settings" {
  for_each = local.files
  when     = length(each.value) > 0
  path     = each.key
  content  = join("", [for key, value in each.value : "${key} = '${replace(replace(value, "\\", "\\\\"), "'", "''")}'\n"])
  validate = ["/usr/lib/postgresql/${local.version}/bin/postgres", "-C", "work_mem", "-D", "/", "--config-file=%s"]
}

service "postgresql" {
  state      = "running"
  enabled    = true
  reload_on  = ["file:${local.conf}.conf"]
  restart_on = ["file:${local.conf}.start.conf"]
}

database_user "owner" {
  name     = var.name
  password = var.password ? data.secret.password.value : null
}

database "database" {
  name       = var.name
  owner      = var.name
  encoding   = var.encoding
  extensions = var.extensions
}

command "private" {
  description = "close the database ${var.name} to other users"

  when   = var.private
  name   = "private-database-${var.name}"
  global = true
  user   = "postgres"
  run    = ["psql", "-Xc", "REVOKE CONNECT ON DATABASE \"${var.name}\" FROM PUBLIC"]
  undo   = ["sh", "-c", "echo \"$0\" | psql -X -v ON_ERROR_STOP=1", local.reopen]
  unless = ["sh", "-c", "psql -XAtc \"$0\" | grep -qx f", "SELECT has_database_privilege('public', '${var.name}', 'CONNECT')"]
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

  address = "127.0.0.1:5432"
}

check "command" {
  description = "PostgreSQL uses the declared settings"

  when = length(var.settings) > 0
  run  = ["runuser", "-u", "postgres", "--", "env", "-C", "/", "psql", "-Xc", join(" ", [for line in split("\n", local.settings_hold) : trimspace(line)])]
}

check "command" {
  description = "the database ${var.name} has a recent dump"

  when    = var.dump_schedule != null
  run     = [local.check, var.name, coalesce(var.dump_schedule, "never")]
  monitor = true
}

output "url" {
  description = "How an application on this host connects, with the password."
  value       = var.password ? "postgresql://${var.name}:${data.secret.password.value}@127.0.0.1/${var.name}" : "postgresql:///${var.name}"
}

output "password" {
  description = "The user's generated password, or null."
  value       = var.password ? data.secret.password.value : null
}
