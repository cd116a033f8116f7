precondition {
  condition     = !contains(concat([host.os.id], host.os.like), "fedora")
  error_message = "The module compose needs Debian's packages, so it cannot run on ${host.os.id}. Use the kinds dnf, file and service."
}

locals {
  declared = nonsensitive(sensitive(var.compose != null))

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

  has_other_engine  = can(regex("docker-ce|moby-engine", data.command.packages.stdout))
  has_other_compose = can(regex("compose-(plugin|v2)|moby-compose", data.command.packages.stdout))
  has_own_compose   = strcontains(data.command.packages.stdout, "docker-compose.")

  # Ubuntu's package docker-compose is version 1, which cannot change a container of Ubuntu's docker.
  needs_v2 = host.os.id == "ubuntu" && !can(regex("docker-ce|moby-|compose-plugin", data.command.packages.stdout))
}

# dpkg has such a file for each installed package. dpkg-query would fail for a name that it does not know.
data "command" "packages" {
  run = [
    "find", "/var/lib/dpkg/info", "-regextype", "egrep", "-regex",
    ".*/(docker-ce|moby-engine|moby-compose|docker-compose(-plugin|-v2)?)[.]md5sums", "-printf", "%f ",
  ]
  default = ""
}

claims = distinct(concat(local.declared ? ["compose:${var.project}"] : [], [for p in local.published : "${coalesce(p.protocol, "tcp")}:${p.port}"]))

# The condition uses no local: validate skips such a condition in a module that reads data.
precondition {
  condition     = var.compose == null || var.log_size == null || try(length(keys(yamldecode(var.compose).services)) > 0, false)
  error_message = "golem finds no services in the compose file, so it cannot limit their logs. Correct the file, or remove log_size."
}

apt "docker.io" {
  when = !local.has_other_engine
}

apt "docker-compose" {
  when  = local.has_own_compose || !(local.has_other_compose || local.needs_v2)
  purge = true
}

apt "docker-compose-v2" {
  when = local.needs_v2
}

service "docker.service" {
  state   = "running"
  enabled = true
}

compose "project" {
  when            = local.declared
  name            = var.project
  content         = local.declared ? var.compose : ""
  dir             = var.dir
  env             = var.env
  log_size        = var.log_size
  restart_on      = var.restart_on
  stop_for_backup = var.stop_for_backup
}

check "unit" {
  description = "Docker is running"

  unit = "docker.service"
  for  = "1ms" # the policy's stays_up watches each start
}
