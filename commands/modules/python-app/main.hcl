precondition {
  condition     = !contains(concat([host.os.id], host.os.like), "fedora")
  error_message = "The module python-app needs Debian's packages, so it cannot run on ${host.os.id}. Use the kinds dnf, file and service."
}

# The module restic marks a copy of a server, which must send no mail and charge no customer.
data "command" "read-only" {
  run     = ["sh", "-c", "! test -e $0 || cat $0", "/var/lib/golem-restic/read-only"]
  default = ""
}

locals {
  code = "/srv/${var.name}"
  data = "/var/lib/${var.name}"
  dir  = "/opt/python-app/${var.name}"

  uploads = "${local.data}-uploads"
  current = "${local.dir}/current"
  release = "${local.dir}/release"
  url     = var.port == null ? null : "http://127.0.0.1:${var.port}"

  lasting_paths = [local.data]

  static = merge(
    { for url, path in var.static : url => "${local.current}/static/${path}" },
    var.uploads == null ? {} : { (var.uploads) = local.uploads },
  )

  workers = { for name, worker in var.workers : name => worker if data.command.read-only.stdout == "" }
  jobs    = { for name, job in var.jobs : name => job if data.command.read-only.stdout == "" }

  # A plan asks equal guards once. So if there is nothing to do, this one answers for all steps.
  is_done = [local.release, "is-done"]

  # The steps of a release are commands. They run when the code or the module's own files change.
  step     = "python-app-${var.name}"
  code_key = "${var.repository != null ? "git" : "archive"}:${local.code}"
  sources  = concat([local.code_key, "file:${local.dir}/*", "file:${local.dir}/files/**"], formatlist("%s:${local.code}/**", ["file", "directory", "link", "line", "region", "entry"]))

  # With a socket, gunicorn ignores its own addresses. So by default it gets one only if both are the same.
  command_line = "${join(" ", var.command)} "
  is_gunicorn  = can(regex("^(\\S*/)?(python\\S* -m )?gunicorn ", local.command_line))
  binds        = join(" ", flatten(regexall(" (?:-b ?|--bind[ =])(\\S+)", local.command_line)))
  has_socket   = var.socket != null ? var.socket : local.is_gunicorn && "http://${local.binds}" == local.url
  socket       = local.has_socket ? "${var.name}-${var.port}.socket" : null

  # An application may need its before_start in order to load.
  import_test = local.is_gunicorn && length(var.before_start) == 0 ? [concat(var.command, ["--check-config"])] : []

  env = merge(
    { HOME = local.data, PATH = "/usr/local/bin:/usr/bin:/bin", PYTHONUNBUFFERED = "1" },
    var.port == null ? {} : { PORT = var.port },
    var.uploads == null ? {} : { UPLOADS = local.uploads },
    var.env,
  )

  own_settings = {
    app = merge(
      local.service,
      { ExecStartPre = concat([local.link], local.before_start) },
      local.has_socket ? { Wants = local.socket, KillMode = "mixed" } : {},
    )
    worker = merge(local.service, { ExecStartPre = local.link, KillMode = "mixed" })
    job    = local.job
  }
}

claims = ["python-app:${var.name}", var.port == null ? null : "tcp:${var.port}"]

apt "packages" {
  for_each = setunion([var.requirements != null ? "python3-venv" : "python3"], var.repository != null ? ["git"] : [], var.packages)
  name     = each.key
}

user "app" {
  name   = var.name
  system = true
}

directory "data" {
  path  = local.data
  owner = var.name
  mode  = "0750"
}

# The code may hold secrets, so only the application can enter.
directory "private" {
  path  = local.code
  group = var.name
  mode  = "0750"
}

git "code" {
  when    = var.repository != null
  path    = local.code
  source  = var.repository
  version = var.revision
}

archive "code" {
  when   = var.archive != null
  path   = local.code
  source = can(regex("^(/|https?://)", var.archive.source)) ? var.archive.source : "${path.root}/${var.archive.source}"
  sha256 = var.archive.sha256
  strip  = var.archive.strip
}

directory "uploads" {
  when  = var.uploads != null
  path  = local.uploads
  owner = var.name
  group = "www-data"
  mode  = "2750"
}

dataset "data" {
  name             = "python-app-${var.name}"
  paths            = [local.data, local.uploads]
  stop_for_restore = concat([var.name], local.has_socket ? [local.socket] : [], formatlist("${var.name}-%s", concat(keys(var.workers), keys(var.jobs), formatlist("%s.timer", keys(var.jobs)))))
  code             = [local.code]
  ignore           = [local.dir]
}

file "scripts" {
  for_each = toset(["make-venv", "paths", "probe", "release", "sandbox", "start"])
  path     = "${local.dir}/${each.key}"
  source   = "${each.key}.sh"
  mode     = "0755"
  diff     = "brief"
}

# A build may hold secrets, too. nginx gets its right before the directory closes, since it may be serving files from there.
access "nginx" {
  path  = local.dir
  user  = "www-data"
  perms = "x"
}

directory "releases" {
  path  = local.dir
  group = var.name
  mode  = "0750"
}

file "settings" {
  path = "${local.dir}/settings"
  mode = "0600"
  diff = "brief"
  content = templatefile("settings.sh.tftpl", {
    name   = var.name
    values = { keep = var.keep_releases, system_site_packages = var.system_site_packages }
    lists  = merge(local.optional_lists, { requirements = [coalesce(var.requirements, "/dev/null")], static = values(var.static) })
    steps  = { build = var.build, migrate = var.migrate, before_switch = var.before_switch != null ? var.before_switch : local.import_test }
  })
}

file "env" {
  path = "${local.dir}/env"
  mode = "0600"
  diff = "brief"
  content = join("", [
    for name in nonsensitive(keys(local.env)) : # a plan names the variables that change
    nonsensitive(local.env[name] == null) ? "" : "export ${name}='${replace(local.env[name], "'", "'\\''")}'\n"
  ])
}

file "build-env" {
  when = length(local.build_env) > 0
  path = "${local.dir}/build-env"
  mode = "0600"
  diff = "brief"
  content = join("", [
    for name in nonsensitive(keys(var.build_env)) :
    nonsensitive(var.build_env[name] == null) ? "unset ${name}\n" : "export ${name}='${replace(var.build_env[name], "'", "'\\''")}'\n"
  ])
}

file "files" {
  for_each = toset(local.file_paths)
  path     = "${local.dir}/files/${each.key}"
  mode     = issensitive(var.files[each.key]) ? "0600" : "0644"
  content  = var.files[each.key]
}

file "run" {
  path    = "/usr/local/sbin/${var.name}-run"
  mode    = "0755"
  diff    = "brief"
  content = "#!/bin/sh\n# Managed by golem. Runs a program as the application.\nexec ${local.release} run \"$@\"\n"
}

command "build" {
  description = "build ${var.name}${local.commands_of.build} (a kept build is reused)"

  name         = "${local.step}-build"
  global       = true
  moved_from   = "command:venv"
  run          = [local.release, "build"]
  undo         = [local.release, "remove"]
  on_change    = "rerun"
  retry        = false
  triggered_by = local.sources
}

command "migrate" {
  description = "migrate ${var.name}${local.commands_of.migrate}"

  when         = length(var.migrate) > 0
  name         = "${local.step}-migrate"
  global       = true
  run          = [local.release, "migrate"]
  unless       = local.is_done
  onlyif       = [local.release, "needs", "migrate"]
  retry        = false
  triggered_by = local.migration_sources
  checkpoint   = local.migrated_data
}

command "switch" {
  description = "switch to the release"

  name         = "${local.step}-switch"
  global       = true
  run          = [local.release, "switch"]
  undo         = [local.release, "remove"]
  unless       = local.is_done
  onlyif       = [local.release, "needs", "switch"]
  on_change    = "rerun"
  retry        = false
  triggered_by = concat(local.sources, ["command:${local.step}-build", "command:${local.step}-migrate"])
  checkpoint   = length(var.migrate) == 0 ? local.checkpoint : null
}

# Requests wait in the socket while the service restarts. The socket starts and stops with the service.
file "socket" {
  when    = local.has_socket
  path    = "/etc/systemd/system/${local.socket}"
  diff    = "brief"
  content = <<-END
    # Managed by golem.
    [Unit]
    StopWhenUnneeded=yes

    [Socket]
    ListenStream=127.0.0.1:${var.port}
    Service=${var.name}.service
  END
}

# A socket whose file goes would stay active without listening. No "service" can own it: the port is free only during the restart.
command "socket" {
  description = "let requests wait in a socket while ${var.name} restarts"

  when   = local.has_socket
  name   = "${local.step}-socket-${var.port}"
  global = true
  run    = ["true"]
  undo   = ["systemctl", "stop", local.socket]
}

process "app" {
  name       = var.name
  command    = concat(local.start, var.command)
  dir        = "${local.current}/code"
  user       = var.name
  after      = var.after
  restart    = "always"
  restart_on = ["command:${local.step}-switch"]
  limits     = local.limits
  settings   = merge({ SyslogIdentifier = var.name }, local.settings_of.app)
}

process "workers" {
  for_each   = local.workers
  name       = "${var.name}-${each.key}"
  command    = concat(local.start, each.value)
  dir        = "${local.current}/code"
  user       = var.name
  after      = var.after
  restart    = "always"
  restart_on = ["command:${local.step}-switch"]
  limits     = local.limits
  settings   = merge({ SyslogIdentifier = "${var.name}-${each.key}" }, local.settings_of.worker)
}

process "jobs" {
  for_each = local.jobs
  name     = "${var.name}-${each.key}"
  schedule = each.value.schedule
  command  = concat(local.start, each.value.command)
  dir      = "${local.current}/code"
  user     = var.name
  after    = var.after
  limits   = local.limits
  settings = merge({ SyslogIdentifier = "${var.name}-${each.key}" }, local.settings_of.job)
}

check "unit" {
  description = "${each.key} is running"

  for_each = toset(concat([for name in keys(local.workers) : "${var.name}-${name}"], local.has_socket && var.health == null ? [var.name] : []))
  unit     = each.key
  for      = "1ms" # the policy's stays_up watches each start
}

check "unit" {
  description = "${var.name} stays up"

  when = var.port == null
  unit = var.name
}

# A refused port lets golem wait for a slow start, which the failure of a command cannot.
check "tcp" {
  description = "${var.name} listens on port ${var.port}"

  when    = var.port != null && (var.health == null || !local.has_socket)
  address = "127.0.0.1:${var.port}"
}

check "command" {
  description = "${var.name} answers at ${var.health}"

  when = var.health != null
  run  = ["${local.dir}/probe", var.port, var.health, coalesce(var.domain, "127.0.0.1:${var.port}"), "400"]
}

output "url" {
  description = "Where the application listens, for the proxy of a site. null without a port."
  value       = local.url
}

output "static" {
  description = "The directories with static files and uploads by URL path, for the static of a site."
  value       = local.static
}

output "site" {
  description = "All that a site needs to serve the application, for its input app."
  value       = { url = local.url, static = local.static }
}
