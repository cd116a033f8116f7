# The module restic marks a copy of a server, which must send no mail and charge no customer.
data "command" "read-only" {
  run     = ["sh", "-c", "! test -e $0 || cat $0", "/var/lib/golem-restic/read-only"]
  default = ""
}

locals {
  code = "/srv/${var.name}"
  data = "/var/lib/${var.name}"
  dir  = "/opt/app/${var.name}"

  uploads  = "${local.data}-uploads"
  current  = "${local.dir}/current"
  release  = "${local.dir}/release"
  instance = "${local.dir}/instance"
  probe    = "${local.dir}/probe"
  url      = var.port == null ? null : "http://127.0.0.1:${var.port}"

  has_command = length(var.command) > 0
  is_static   = !local.has_command && !var.php
  has_spare   = var.spare_port != null
  has_socket  = var.socket || var.php
  php_socket  = "/run/app-${var.name}.sock"
  socket_name = var.port == null ? "php" : var.port
  socket      = "${var.name}-${local.socket_name}.socket"

  # ssh chooses a key by the server's name. So each application has an alias for its server.
  has_key    = nonsensitive(var.deploy_key != null)
  ssh_alias  = "${var.name}.deploy-key"
  ssh_parts  = try(regex("^((?:ssh://)?(?:[^@/]+@)?)([^:/]+)(.*)$", var.repository), ["", "", ""])
  repository = local.has_key ? "${local.ssh_parts[0]}${local.ssh_alias}${local.ssh_parts[2]}" : var.repository

  # A shared path that the site serves at the URL of the uploads leads to the uploads.
  public       = lookup(var.static, "/", ".")
  uploads_path = var.uploads == null ? null : trimsuffix(trimprefix("${local.public}${var.uploads}", "./"), "/")
  shared = can(keys(var.shared)) ? tomap(var.shared) : tomap({
    for path in toset(var.shared) : path => trimsuffix(path, "/") == local.uploads_path ? local.uploads : "${local.data}-shared/${path}"
  })

  lasting_paths = concat([local.data], [for target in values(local.shared) : target if target != local.uploads])

  fallback = var.fallback == null ? null : "/${trimprefix(var.fallback, "/")}"

  # A release has a copy of each static directory, unless the directory holds shared data.
  static = { for url, path in var.static : url => path if url != "/" }
  copied_static = [
    for path in values(local.static) : path
    if !anytrue([for shared in keys(local.shared) : startswith("${path}/", "${trimsuffix(shared, "/")}/")])
  ]

  workers = { for name, worker in var.workers : name => worker if data.command.read-only.stdout == "" }
  jobs    = { for name, job in var.jobs : name => job if data.command.read-only.stdout == "" }

  # The steps of a release are commands. They run when the code or the module's own files change.
  step     = "app-${var.name}"
  code_key = "${var.repository != null ? "git" : "archive"}:${local.code}"
  kinds    = ["file", "directory", "link", "line", "region", "entry"]
  sources  = concat([local.code_key, "file:${local.dir}/*", "file:${local.dir}/files/**"], formatlist("%s:${local.code}/**", local.kinds))

  # The arguments of a health request: the path, the host, and the lowest status that fails.
  request = [coalesce(var.health, "/"), coalesce(var.domain, var.port == null ? "localhost" : "127.0.0.1:${var.port}"), var.health == null ? "500" : "400"]

  env = merge(
    { HOME = local.data, PATH = "/usr/local/bin:/usr/bin:/bin", LANG = "C.UTF-8" },
    var.port == null ? {} : { PORT = var.port },
    var.uploads == null ? {} : { UPLOADS = local.uploads },
    var.env,
  )

  php_pool = merge(
    {
      pm                               = "dynamic"
      "pm.max_children"                = 10
      "pm.min_spare_servers"           = 1
      "pm.max_spare_servers"           = try(min(3, var.php_pool["pm.max_children"]), 3)
      "php_value[post_max_size]"       = "1G" # the site's max_body_size is the limit
      "php_value[upload_max_filesize]" = "1G"
    },
    { for key, value in var.php_pool : key => can(regex(local.needs_quotes, value)) ? "\"${replace(value, "/[\"$\\\\]/", "\\$0")}\"" : value },
  )

  # PHP ends a bare value at ; and refuses one with =. Others stay bare, because quotes would turn E_ALL & ~E_NOTICE into text.
  needs_quotes = "^(?:[^\"'].*)?[;=]"
}

claims = concat(["app:${var.name}"], [for port in [var.port, var.spare_port] : "tcp:${port}" if port != null])

# This comes first: without it, a package that needs PHP would install Apache.
locals {
  packages = setunion(var.packages, var.repository != null ? ["git"] : [], local.has_key ? ["openssh-client"] : [])
}

precondition {
  condition     = (!var.php && length(local.packages) == 0) || !contains(concat([host.os.id], host.os.like), "fedora")
  error_message = "The module app needs Debian's packages for these inputs, so it cannot run on ${host.os.id}. Use the kinds dnf, file and service."
}

apt "php-fpm" { when = var.php }

apt "packages" {
  for_each = local.packages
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

directory "uploads" {
  when  = var.uploads != null
  path  = local.uploads
  owner = var.name
  group = "www-data"
  mode  = "2750"
}

directory "shared" {
  when  = anytrue([for target in values(local.shared) : startswith(target, "${local.data}-shared/")])
  path  = "${local.data}-shared"
  owner = var.name
  group = "www-data"
  mode  = "2750"
}

dataset "data" {
  name             = "app-${var.name}"
  paths            = [local.data, local.uploads, "${local.data}-shared"]
  stop_for_restore = concat([var.name, "${var.name}-spare", local.socket], formatlist("${var.name}-%s", concat(keys(var.workers), keys(var.jobs), formatlist("%s.timer", keys(var.jobs)))))
  code             = [local.code]
  ignore           = [local.dir]
}

# The code and its build may hold secrets, so only the application and nginx can enter.
directory "private" {
  for_each = toset([local.code, local.dir])
  path     = each.key
  group    = var.name
  mode     = "0750"
}

access "nginx" {
  path  = local.dir
  user  = "www-data"
  perms = "x"
}

file "deploy-key" {
  when    = local.has_key
  path    = "${local.dir}/.ssh/key"
  mode    = "0600"
  content = "${trimspace(var.deploy_key)}\n"
}

file "known-hosts" {
  when    = var.known_hosts != null
  path    = "${local.dir}/.ssh/known_hosts"
  content = "${trimspace(var.known_hosts)}\n"
}

file "ssh-alias" {
  when    = local.has_key
  path    = "/etc/ssh/ssh_config.d/app-${var.name}.conf"
  diff    = "brief"
  content = <<-END
    # Managed by golem.
    Host ${local.ssh_alias}
      HostName ${local.ssh_parts[1]}
      IdentityFile ${local.dir}/.ssh/key
      IdentitiesOnly yes
      UpdateHostKeys no
      UserKnownHostsFile ${var.known_hosts == null ? "~" : local.dir}/.ssh/known_hosts
  END
}

git "code" {
  when    = var.repository != null
  path    = local.code
  source  = local.repository
  version = var.revision
}

archive "code" {
  when   = var.archive != null
  path   = local.code
  source = can(regex("^(/|https?://)", var.archive.source)) ? var.archive.source : "${path.root}/${var.archive.source}"
  sha256 = var.archive.sha256
  strip  = var.archive.strip
}

file "scripts" {
  for_each = setunion(["assemble.sh", "instance.sh", "paths.sh", "probe.sh", "release.sh", "start.sh"], var.php ? ["pool.sh", "request.php"] : [])
  path     = "${local.dir}/${trimsuffix(each.key, ".sh")}"
  source   = each.key
  mode     = "0755"
  diff     = "brief"
}

file "pool" {
  when    = var.php
  path    = "${local.dir}/pool.conf"
  diff    = "brief"
  content = templatefile("pool.conf.tftpl", { name = var.name, settings = local.php_pool, stop_seconds = local.stop_seconds })
}

file "settings" {
  path = "${local.dir}/settings"
  mode = "0600"
  diff = "brief"
  content = templatefile("settings.sh.tftpl", {
    name   = var.name
    values = { keep = var.keep_releases, public = local.public, pool = var.php ? sha1(jsonencode(local.php_pool)) : "" }
    lists = merge(local.optional_lists, {
      static         = local.copied_static
      shared_paths   = keys(local.shared)
      shared_targets = values(local.shared)
      programs       = distinct([for words in concat([var.command], values(var.workers), values(var.jobs)[*].command) : words[0] if length(words) > 0])
      pages          = local.is_static ? compact([local.fallback != null ? local.fallback : var.health]) : []
    })
    steps = {
      build   = var.build
      migrate = var.migrate
      # An application may need its before_start in order to answer.
      before_switch = concat(var.before_switch, var.php && length(var.before_start) == 0 ? [concat(["${local.dir}/pool", "try"], local.request)] : [])
    }
  })
}

# The text is part of a release's name. sh reads it, and after a rollback to an older module, systemd does.
file "env" {
  path = "${local.dir}/env"
  mode = "0600"
  diff = "brief"
  content = join("", [
    for name in nonsensitive(keys(local.env)) : # a plan names the variables that change
    nonsensitive(local.env[name] == null) ? "" : "${name}=\"${replace(local.env[name], "/[\"$`\\\\]/", "\\$0")}\"\n"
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
