precondition {
  condition     = !contains(concat([host.os.id], host.os.like), "fedora")
  error_message = "The module auto-updates needs Debian's packages, so it cannot run on ${host.os.id}. Use the kinds dnf, file and service."
}

locals {
  after    = "/usr/local/sbin/golem-after-updates"
  switches = ["APT::Periodic::Enable", "APT::Periodic::Update-Package-Lists", "APT::Periodic::Unattended-Upgrade"]

  # unattended-upgrades takes regular expressions, and matches them at the start of a name.
  excluded = [for name in var.exclude : "${replace(replace(replace(name, ".", "[.]"), "+", "[+]"), "*", ".*")}$"]
}

debconf "unattended-upgrades/enable_auto_updates" {
  type  = "boolean"
  value = "true"
}

apt "unattended-upgrades" { purge = true }

# The package's own file names the security archive of each release, so this one only adds to it.
file "/etc/apt/apt.conf.d/52-auto-updates" {
  content  = templatefile("apt.conf.tftpl", { switches = local.switches, reboot = var.reboot, excluded = local.excluded, origins = var.origins })
  validate = ["apt-config", "--config-file", "%s", "dump", "Unattended-Upgrade"]
}

file "after" {
  path   = local.after
  source = "after.sh"
  mode   = "0755"
  diff   = "brief"
}

# Few packages restart the services that use their libraries, or ask for a reboot. Ubuntu's needrestart would restart all of them.
file "/etc/systemd/system/apt-daily-upgrade.service.d/golem.conf" {
  content = "[Service]\nEnvironment=NEEDRESTART_SUSPEND=1\nExecStartPost=${join(" ", concat([local.after], var.restart))}\n"
}

# Both jobs get the host's proxy, as apt does in a login.
file "proxy" {
  for_each = toset(["apt-daily", "apt-daily-upgrade"])
  path     = "/etc/systemd/system/${each.key}.service.d/golem-proxy.conf"
  content  = "[Service]\nEnvironmentFile=-/etc/environment\n"
  diff     = "brief"
}

# The first timer updates apt's lists, and the second installs.
service "timer" {
  for_each = toset(["apt-daily.timer", "apt-daily-upgrade.timer"])
  unit     = each.key
  state    = "running"
  enabled  = true
}

# A later file in apt.conf.d can turn the updates off.
check "command" {
  description = "no file in apt.conf.d turns ${each.key} off"

  for_each = toset(local.switches)
  run      = ["sh", "-c", "! apt-config dump ${each.key} | grep '\"0\"' >&2"]
}
