# A unit without a link is not enabled, so most hosts need no query. Before the boot, only the link can tell.
data "command" "socket" {
  run     = ["sh", "-c", "set -- /etc/systemd/system/*/ssh.socket; ! test -L \"$1\" || ${host.booted ? "exec systemctl show --property=UnitFileState --value ssh.socket" : "echo enabled"}"]
  default = ""
}

# The keywords for which the host's own value is stricter than the module's default, and its limits like "AllowUsers ada@10.*".
data "command" "stricter" {
  run     = concat(local.golem, ["stricter"])
  default = ""
}

# The plan warns with these messages, or is refused. The drop-in's validate asks again, when the leaves above have run.
data "command" "lockout" {
  run     = concat(local.golem, ["foresee", local.settings, var.root_login == null ? "root_login=unset" : "root_login=set"])
  default = ""
}

locals {
  golem    = ["/proc/self/exe", "for-module", "sshd"] # the golem that applies this scroll
  drop_in  = "/etc/ssh/sshd_config.d/00-golem.conf"
  listen   = "/etc/systemd/system/ssh.socket.d/golem.conf"
  socketed = data.command.socket.stdout == "enabled"
  stricter = split("\n", data.command.stricter.stdout)
  settings = templatefile("sshd.conf.tftpl", {
    port       = var.port
    passwords  = var.passwords
    root_login = var.root_login
    users      = local.users
    stricter   = local.stricter
  })

  # AllowUsers lines add up, so a bare name would lift the host's limit on that user's addresses.
  users = flatten([
    for name in var.users :
    coalescelist([for line in local.stricter : trimprefix(line, "AllowUsers ") if startswith(line, "AllowUsers ${name}@")], [name])
  ])

  # systemd does not start a socket while its service runs. Open sessions outlive the stop.
  restart_socket = <<-EOT
    systemctl is-enabled --quiet ssh.socket || exit 0
    mkdir -p -m 755 /run/sshd
    sshd -t
    systemctl daemon-reload
    systemctl stop ssh.socket ssh.service
    systemctl start ssh.socket
  EOT
}

claims = var.port == null ? [] : ["tcp:${var.port}"]

precondition {
  condition     = !startswith(data.command.lockout.stdout, "This would lock")
  error_message = "${data.command.lockout.stdout} If this scroll creates that user, apply its leaf first, as with --target admins."
}

file "drop-in" {
  path     = local.drop_in
  content  = local.settings
  mode     = "0644"
  validate = concat(local.golem, ["validate", "%s"])
}

# Port lines add up, unlike other settings.
line "other-ports" {
  when   = !local.socketed && var.port != null
  path   = "/etc/ssh/sshd_config"
  match  = "(?i)^\\s*Port\\b"
  ensure = "absent"
}

# Without a state, golem neither starts nor stops sshd.
service "sshd" {
  when      = !local.socketed
  unit      = contains(concat([host.os.id], host.os.like), "fedora") ? "sshd.service" : "ssh.service"
  reload_on = ["file:/etc/ssh/sshd_config.d/*", "line:/etc/ssh/sshd_config"]
}

# Under ssh.socket, systemd has the port, and a reload can end sshd.
file "listen" {
  when    = local.socketed && var.port != null
  path    = local.listen
  content = "[Socket]\nListenStream=\nListenStream=${coalesce(var.port, 22)}\nBindIPv6Only=both\n"
}

command "restart-socket" {
  description = "restart sshd's socket"

  when         = local.socketed
  run          = ["sh", "-ec", local.restart_socket]
  undo         = ["sh", "-ec", local.restart_socket]
  triggered_by = ["file:/etc/ssh/sshd_config.d/*", "file:/etc/systemd/system/ssh.socket.d/*"]
  retry        = true

  name       = "restart-ssh-socket"
  global     = true
  moved_from = "command:restart-socket"
}

check "command" {
  description = "sshd uses the declared settings"

  run = concat(local.golem, ["is-in-effect"])
}

# The plan refuses a new list if another line adds to it. A line that comes later must not block other changes.
check "command" {
  description = "sshd admits only the declared users"

  when    = length(var.users) > 0
  run     = concat(local.golem, ["admits-no-others"])
  monitor = true
}

output "port" {
  description = "The port that this module gives sshd, for ssh_port of the module firewall. null if it leaves it as it is."
  value       = var.port
}
