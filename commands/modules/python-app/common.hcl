# The modules app and python-app share this file.
locals {
  stop_seconds = endswith(var.stop_timeout, "m") ? 60 * trimsuffix(var.stop_timeout, "m") : tonumber(trimsuffix(var.stop_timeout, "s"))

  file_paths = nonsensitive(keys(var.files))
  writable   = [for path in var.writable : trimsuffix(path, "/")]
  build_env  = nonsensitive(keys(var.build_env))

  # A new version of the module's scripts migrates nothing, so its plan must not announce that.
  migration_sources = concat([for key in local.sources : key if key != "file:${local.dir}/*"], ["file:${local.dir}/settings", "file:${local.dir}/*env"])

  # Without migrate, the application may migrate at its start. The step before that start then takes the checkpoint.
  checkpoint = try(length(var.checkpoint), 0) > 0 ? var.checkpoint : null

  # golem looks for the data of migrate itself, unless the input names it.
  migrated_data = var.checkpoint != null ? local.checkpoint : concat(["databases-in:${local.dir}/env"], formatlist("sqlite-in:%s", local.lasting_paths))

  # The commands of each step, as the end of its description.
  commands_of = {
    for step, commands in { build = var.build, migrate = var.migrate } :
    step => length(commands) == 0 ? "" : ": ${join("; ", [for words in commands : join(" ", words)])}"
  }

  # The settings are part of a release's name. Without the empty lists, the releases of an older module stay valid.
  optional_lists = {
    for name, words in { files = local.file_paths, writable = local.writable, build_env = local.build_env } : name => words if length(words) > 0
  }
}

# The settings of the application's units.
locals {
  start = ["${local.dir}/start", "--env-from-stdin"]
  before_start = [
    for words in var.before_start :
    join(" ", [for word in concat(local.start, words) : jsonencode(replace(replace(word, "%", "%%"), "$", "$$"))])
  ]

  # The undo of a changed unit restarts that unit before the command "switch" runs again, so each start sets the link itself.
  link = "-+${local.release} link"

  # Each of these settings breaks setuid programs like sendmail: systemd turns NoNewPrivileges on for the kernel's protections.
  no_setuid = {
    NoNewPrivileges       = "yes"
    CapabilityBoundingSet = try(coalesce(var.settings.AmbientCapabilities), "")
    ProtectKernelLogs     = "yes"
    ProtectKernelModules  = "yes"
    ProtectKernelTunables = "yes"
  }
  allows_setuid = try(contains(["no", "false", "off", "0"], lower(coalesce(var.settings.NoNewPrivileges, "no"))), false)
  protections = merge(
    { ProtectSystem = "full", ProtectControlGroups = "yes" },
    { for name, value in local.no_setuid : name => value if !local.allows_setuid },
  )

  # systemd opens the file as root, and the script "start" reads it as the application.
  job     = merge(local.protections, { StandardInput = "file:${local.current}/env" })
  service = merge(local.job, { RestartSec = "2", StartLimitIntervalSec = "0", TimeoutStopSec = local.stop_seconds })

  # A process takes these three settings as its limits.
  limit_names = { MemoryMax = "memory", CPUQuota = "cpu", TasksMax = "tasks" }
  set_limits  = { for name, value in var.settings : local.limit_names[name] => value if can(local.limit_names[name]) && value != null }
  limits      = length(local.set_limits) > 0 ? local.set_limits : null

  # The input settings adds to these lists, and replaces each other setting of the module.
  lists = ["ExecStartPre", "ExecStartPost", "ExecStop", "ReadWritePaths", "RuntimeDirectory", "Wants"]
  settings_of = {
    for unit, own in local.own_settings : unit => {
      for name, value in merge(own, var.settings, {
        for name in local.lists : name => compact(flatten([try(own[name], []), try(var.settings[name], [])]))
      }) : name => value if value != null && !can(local.limit_names[name]) && try(length(tolist(value)) > 0, true)
    }
  }
}
