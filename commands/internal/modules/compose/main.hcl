locals {
  declared = nonsensitive(sensitive(var.compose != null))
  dir      = "/srv/${var.project}"
  file     = "${local.dir}/docker-compose.yml"
  unit     = "compose-${var.project}.service"
  check    = "/usr/local/sbin/golem-compose-check"
  program  = ["/usr/bin/docker-compose", "--project-name", var.project]
  up       = concat(local.program, ["up", "--detach", "--remove-orphans"])

  # Only names and ports are shown of a sensitive file. If golem cannot read the file, compose still judges it.
  parsed   = try(yamldecode(nonsensitive(sensitive(var.compose))), {})
  services = try({ for name, service in local.parsed.services : name => service }, {})

  # The services that are sure to get a container.
  started = [
    for name, service in local.services : name
    if !can(service.profiles) && !can(service.extends) && try(try(service.scale, service.deploy.replicas, 1) > 0, false)
  ]

  # A port on one of the host's other addresses is not claimed: another leaf may have it on a second address.
  ports = [
    for port in flatten([for name in local.started : try([for port in local.services[name].ports : port], [])]) :
    try("${try("${port.host_ip}:", "")}${port.published}:${port.target}/${try(port.protocol, "tcp")}", tostring(port), "")
  ]
  published = flatten([for port in local.ports : regexall("^(?:(?:127.0.0.1|0.0.0.0):)?(?P<port>[1-9][0-9]*):[0-9]+(?:/(?P<protocol>tcp|udp))?$", port)])

  override = "${local.dir}/docker-compose.override.yml"
  logging  = { driver = "json-file", options = { max-size = var.log_size, max-file = "3" } }
  logs     = { for name, service in local.services : name => { logging = local.logging } if !can(service.logging) && !can(service.extends) }

  has_env   = nonsensitive(sensitive(length(var.env) > 0))
  own_files = compact([local.file, var.log_size != null ? local.override : "", local.has_env ? "${local.dir}/.env" : ""])
  volumes   = "docker volume ls --quiet --filter label=com.docker.compose.project=${var.project}"

  # Versions of compose agree on ' and \ only within double quotes, and on $ only within single ones.
  env = [
    for name, value in var.env :
    can(regex("['\\\\]", value)) ? "${name}=\"${replace(replace(value, "\\", "\\\\"), "\"", "\\\"")}\"\n" : "${name}='${value}'\n"
  ]
}

claims = distinct(concat(local.declared ? ["compose:${var.project}"] : [], [for p in local.published : "${coalesce(p.protocol, "tcp")}:${p.port}"]))

precondition {
  condition     = !local.declared || var.log_size == null || length(local.services) > 0
  error_message = "golem finds no services in the compose file, so it cannot limit their logs. Correct the file, or remove log_size."
}

apt "docker.io" {}

apt "docker-compose" { purge = true }

service "docker.service" {
  state   = "running"
  enabled = true
}

file "check" {
  when   = local.declared
  path   = local.check
  source = "check.sh"
  mode   = "0755"
  diff   = "brief"
}

file "env" {
  when      = local.declared && local.has_env
  path      = "${local.dir}/.env"
  content   = join("", local.env)
  mode      = "0600"
  sensitive = true
}

file "compose" {
  when     = local.declared
  path     = local.file
  content  = local.declared ? var.compose : ""
  validate = concat(local.program, ["--file", "%s", "config", "--quiet"])
}

file "logs" {
  when    = var.log_size != null && length(local.logs) > 0
  path    = local.override
  content = yamlencode(merge(try({ version = local.parsed.version }, {}), { services = local.logs }))
  diff    = "brief"
}

# The module restic backs this data up. On a new host, "fill" restores the data.
file "backup" {
  when    = local.declared
  path    = "/etc/golem-restic.d/compose-${var.project}"
  diff    = "brief"
  content = <<-END
    path ${local.dir}
    list-paths ${local.volumes} | xargs -r docker volume inspect --format '{{if and (eq .Driver "local") (not .Options)}}{{.Mountpoint}}{{end}}' | sed '/^$/d'
    create-paths cd ${local.dir}; ${join(" ", local.program)} up --no-start --no-recreate
    ${join("\n", formatlist("exclude %s", local.own_files))}
    owners numeric
    unit ${local.unit}
    stop ${var.stop_for_backup ? local.unit : ""}
  END
}

command "fill" {
  when    = local.declared
  name    = "fill-compose-${var.project}"
  global  = true
  run     = ["/usr/local/sbin/golem-restic", "fill", "compose-${var.project}"]
  onlyif  = ["test", "-e", "/var/lib/golem-restic/pending/compose-${var.project}", "-a", "-x", "/usr/local/sbin/golem-restic"]
  undo    = ["sh", "-c", "! test -x $0 || $0 unfill $1", "/usr/local/sbin/golem-restic", "compose-${var.project}"]
  retry   = false
  timeout = "24h"
}

# The unit only stops the containers. Taking them down at each reboot would cut them off from their anonymous volumes.
command "up" {
  when = local.declared
  run  = local.up
  undo = concat(local.program, ["down", "--remove-orphans"])
  dir  = local.dir

  name       = "compose-${var.project}"
  global     = true
  moved_from = "command:up"
}

file "unit" {
  when    = local.declared
  path    = "/etc/systemd/system/${local.unit}"
  diff    = "brief"
  content = <<-EOT
    [Unit]
    Description=docker compose project ${var.project}
    Requires=docker.service
    After=docker.service

    [Service]
    Type=oneshot
    RemainAfterExit=yes
    WorkingDirectory=${local.dir}
    ExecStart=${join(" ", local.up)}
    ExecReload=${join(" ", local.up)}
    ExecStop=${join(" ", local.program)} stop

    [Install]
    WantedBy=multi-user.target
  EOT
}

service "project" {
  when       = local.declared
  unit       = local.unit
  state      = "running"
  enabled    = true
  reload_on  = ["file:${local.file}", "file:${local.dir}/.env", "file:${local.override}"]
  restart_on = var.restart_on
}

# The project stops with docker, so it must start with docker, too.
file "with-docker" {
  when    = local.declared
  path    = "/etc/systemd/system/docker.service.d/compose-${var.project}.conf"
  content = "[Unit]\nWants=${local.unit}\n"
  diff    = "brief"
}

# This is no guard of "up", because a failure there takes the whole project down.
command "repair" {
  when   = local.declared
  name   = "containers-of-${var.project}"
  global = true
  run    = local.up
  unless = concat([local.check, var.project, "started"], local.started)
  undo   = ["true"]
  dir    = local.dir
}

check "command" {
  run     = local.declared ? concat([local.check, var.project, "healthy"], local.started) : ["docker", "version"]
  timeout = "10m"
}
