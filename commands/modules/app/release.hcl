# The steps of a release, in their order, and the services that run it.
locals {
  # With a spare, the start of an instance waits for its first good answer, and its stop waits for its requests.
  drain_seconds = min(5, floor(local.stop_seconds / 3))
  ports         = local.has_spare ? [var.port, var.spare_port] : []
  instances = [
    for port in local.ports : {
      RuntimeDirectory = "app-${var.name}-${port}"
      ExecStartPost = compact([
        "${local.instance} await ${port} ${replace(replace(join(" ", local.request), "%", "%%"), "$", "$$")}",
        port == var.port ? "-+${local.instance} recall ${var.spare_port} ${var.name}-spare.service ${local.drain_seconds}" : null,
      ])
      TimeoutStartSec = port == var.port ? 100 + local.stop_seconds : 90 # the main instance may wait for a restart of the spare
      ExecStop        = "${local.instance} drain ${port} ${var.port} ${local.drain_seconds}"
      # systemd counts anew after ExecStop, and its timers may be a quarter of a second late.
      TimeoutStopSec = local.stop_seconds - local.drain_seconds - 0.5
    }
  ]

  # ProtectSystem makes these directories read-only, so a target of shared there needs an exception.
  data_paths = {
    ReadWritePaths = [for target in values(local.shared) : jsonencode("-${replace(target, "%", "%%")}") if can(regex("^/(etc|usr)/", target))]
  }
  own_settings = {
    app = merge(
      local.service,
      local.data_paths,
      { ExecStartPre = concat([local.link], local.before_start) },
      try(local.instances[0], {}),
      local.has_socket ? { Wants = local.socket, KillMode = "mixed" } : {},
      var.php ? { KillSignal = "SIGQUIT" } : {},
    )
    spare = merge(local.service, local.data_paths, try(local.instances[1], {}), {
      StandardInput = "file:${local.dir}/next/env"
      ExecStartPre  = concat(["${local.link} next", "${local.instance} free ${coalesce(var.spare_port, 0)}"], local.before_start)
    })
    worker = merge(local.service, local.data_paths, { ExecStartPre = local.link, KillMode = "mixed" })
    job    = merge(local.job, local.data_paths)
  }

  # The glyphs that may manage a target of shared. These are patterns, because a key that no glyph has gets a warning.
  shared_sources = flatten([
    for target in try(values(var.shared), []) : [
      for suffix in ["*", "/**"] : formatlist("%s:%s", ["file", "line", "region", "entry"], "${trimsuffix(target, "/")}${suffix}")
    ]
  ])
  restart_on = concat(["command:${local.step}-switch"], local.shared_sources)

  # A plan asks equal guards once. So if there is nothing to do, this one answers for all steps.
  is_done = concat([local.release, "is-done"], local.has_spare ? ["next"] : [])

  php_sources = concat(formatlist("%s:/etc/php/**", local.kinds), [for name in var.packages : "apt:${name}" if startswith(name, "php")])
}

command "build" {
  description = "build ${var.name}${local.commands_of.build} (a kept build is reused)"

  name         = "${local.step}-build"
  global       = true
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

command "stage" {
  description = "try the release on port ${var.spare_port}"

  when         = local.has_spare
  name         = "${local.step}-stage"
  global       = true
  run          = [local.release, "stage"]
  undo         = ["rm", "-f", "${local.dir}/next"]
  unless       = local.is_done
  onlyif       = [local.release, "needs", "stage"]
  on_change    = "rerun"
  retry        = false
  triggered_by = concat(local.sources, ["command:${local.step}-build", "command:${local.step}-migrate"])
  checkpoint   = length(var.migrate) == 0 ? local.checkpoint : null
}

# The spare runs a release before any visitor sees it: golem runs the command below only once this unit has stayed up.
process "spare" {
  when       = local.has_spare
  name       = "${var.name}-spare"
  command    = concat(local.start, ["env", "PORT=${var.spare_port}"], var.command)
  dir        = "${local.dir}/next/code"
  user       = var.name
  after      = var.after
  restart    = "always"
  restart_on = concat(["command:${local.step}-stage"], local.shared_sources)

  # golem starts a changed unit ahead of all plain restarts. So this unit changes with the units below, and stays the first.
  env = { GOLEM_UNITS = substr(sha1(jsonencode([var.port, var.workers])), 0, 8) }

  limits   = local.limits
  settings = merge({ SyslogIdentifier = "${var.name}-spare" }, local.settings_of.spare)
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
  checkpoint   = length(var.migrate) == 0 && !local.has_spare ? local.checkpoint : null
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
    ListenStream=${var.php ? local.php_socket : "127.0.0.1:${local.socket_name}"}
    SocketGroup=www-data
    SocketMode=0660
    RemoveOnStop=yes
    Service=${var.name}.service
  END
}

# A socket whose file goes would stay active without listening. No "service" can own it: the port is free only during the restart.
command "socket" {
  description = "let requests wait in a socket while ${var.name} restarts"

  when   = local.has_socket
  name   = "${local.step}-socket-${local.socket_name}"
  global = true
  run    = ["true"]
  undo   = ["systemctl", "stop", local.socket]
}

process "app" {
  when       = local.has_command || var.php
  name       = var.name
  command    = concat(local.start, var.php ? ["${local.dir}/pool", "serve", local.php_socket] : var.command)
  dir        = "${local.current}/code"
  user       = var.name
  after      = var.after
  restart    = "always"
  restart_on = concat(local.restart_on, var.php ? local.php_sources : [])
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
  restart_on = local.restart_on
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

  for_each = toset(concat(
    [for name in keys(local.workers) : "${var.name}-${name}"],
    local.has_spare ? ["${var.name}-spare"] : [],
    local.has_command && var.health == null ? [var.name] : [],
  ))
  unit = each.key
  for  = "1ms" # the policy's stays_up watches each start
}

# A refused port lets golem wait for a slow start, which the failure of a command cannot.
check "tcp" {
  description = "${var.name} listens on port ${var.port}"

  when    = var.port != null && (var.health == null || !local.has_socket)
  address = "127.0.0.1:${var.port}"
}

check "command" {
  description = "${var.name} answers at ${local.request[0]}"

  when = var.php || (var.port != null && var.health != null)
  run  = concat([local.probe, var.php ? local.php_socket : var.port], local.request, var.php ? ["${local.current}/public"] : [])
}
