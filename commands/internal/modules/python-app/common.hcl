# The modules app and python-app share this file.
locals {
  stop_seconds = endswith(var.stop_timeout, "m") ? 60 * trimsuffix(var.stop_timeout, "m") : tonumber(trimsuffix(var.stop_timeout, "s"))

  file_paths = nonsensitive(keys(var.files))
  writable   = [for path in var.writable : trimsuffix(path, "/")]
  build_env  = nonsensitive(keys(var.build_env))

  # A new version of the module's scripts migrates nothing, so its plan must not announce that.
  migration_sources = concat([for key in local.sources : key if key != "file:${local.dir}/*"], ["file:${local.dir}/settings", "file:${local.dir}/*env"])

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
