locals {
  program = "/usr/local/sbin/golem-firewall"
  file    = "/etc/golem-firewall.nft"

  podman_bridges = ["podman*", "cni-podman*"]
  bridges        = concat(["docker0", "br-*"], local.podman_bridges)
  guest_bridges  = ["lxcbr*", "lxdbr*", "incusbr*", "virbr*"]

  tcp_openings = [for o in local.openings : o if o.protocol == "tcp"]

  summary = concat(local.port_summary, [for name in var.trusted_interfaces : "open on ${name}: all ports\n"])

  rules = templatefile("rules.nft.tftpl", {
    accepts        = local.accepts
    limited_tcp    = distinct([for o in local.tcp_openings : o.port if o.from != ""])
    trusted        = var.trusted_interfaces
    bridges        = local.bridges
    podman_bridges = local.podman_bridges
    guest_bridges  = local.guest_bridges
  })

  # sshd may start on another port, and nftables.service flushes all tables. So the table is loaded again after both.
  refresh = "-${local.program} refresh"
  drop_ins = {
    "ssh.service"      = "[Service]\nExecStartPost=${local.refresh}\nExecReload=${local.refresh}\n"
    "ssh.socket"       = "[Socket]\nExecStartPost=${local.refresh}\n"
    "nftables.service" = "[Service]\nExecStartPost=${local.refresh}\nExecReload=${local.refresh}\nExecStopPost=${local.refresh}\n"
  }
}

# The file's validate asks again, when the leaves above have run. Before the boot, no login can be cut off.
data "command" "lockout" {
  run     = host.booted ? concat(["sh", "-c", file("firewall.sh"), "golem-firewall", "foresee", local.rules], compact([var.ssh_port])) : ["true"]
  default = ""
}

# The plan warns of the servers that the rules cut off, and of the ports that ufw closes. /proc/self/exe is the golem that plans.
data "command" "ports" {
  run     = ["/proc/self/exe", "for-module", "firewall", "foresee", local.rules]
  default = ""
}

precondition {
  condition     = !host.booted || !contains(split("\n", data.command.ports.stdout), "firewalld is in the way")
  error_message = "firewalld is running, and this module cannot open a port that firewalld closes. Use firewall-cmd instead of this module, or first run: systemctl disable --now firewalld"
}

precondition {
  condition     = !contains(concat([host.os.id], host.os.like), "fedora")
  error_message = "The module firewall needs Debian's packages, so it cannot run on ${host.os.id}. Use firewall-cmd."
}

precondition {
  condition     = length(concat(local.wrong_ports, local.wrong_sources)) > 0 || data.command.lockout.stdout == ""
  error_message = data.command.lockout.stdout
}

# For people, on the host and at the top of a plan.
file "/etc/golem-firewall.txt" {
  content = join("", local.summary)
}

apt "nftables" {}

apt "iproute2" {}

file "program" {
  path   = local.program
  source = "firewall.sh"
  mode   = "0755"
  diff   = "brief"
}

file "rules" {
  path     = local.file
  content  = local.rules
  validate = [local.program, "validate", "%s"]
  diff     = "brief"
}

# Debian's nftables.service would flush the rules of docker, podman and fail2ban, so the table has a unit of its own.
file "/etc/systemd/system/golem-firewall.service" {
  diff    = "brief"
  content = <<-EOT
    [Unit]
    Description=Packet filter, managed by golem
    DefaultDependencies=no
    Wants=network-pre.target
    Before=network-pre.target sysinit.target
    After=local-fs.target nftables.service

    [Service]
    Type=oneshot
    RemainAfterExit=yes
    ExecStart=${local.program} load
    ExecReload=${local.program} load
    ExecStop=${local.program} unload

    [Install]
    WantedBy=sysinit.target
  EOT
}

file "drop-in" {
  for_each = local.drop_ins
  path     = "/etc/systemd/system/${each.key}.d/golem-firewall.conf"
  content  = each.value
  diff     = "brief"
}

service "golem-firewall.service" {
  state     = "running"
  enabled   = true
  reload_on = ["file:${local.file}", "file:${local.program}"]
}

# The unit stays active when somebody changes or flushes the table by hand.
command "restore-table" {
  description = "load the firewall's rules"

  run    = [local.program, "load"]
  unless = [local.program, "check"]
  undo   = ["true"]

  name       = "firewall-table"
  global     = true
  moved_from = "command:restore-table"
}

check "command" {
  description = "the firewall's rules are loaded"

  run = [local.program, "check"]
}
