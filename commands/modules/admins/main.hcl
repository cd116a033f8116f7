locals {
  # Such a server always has sudo and pkill.
  is_like_fedora = contains(concat([host.os.id], host.os.like), "fedora")
}

# sudo refuses to be removed where root has no password, so it stays.
apt "sudo" {
  when         = !local.is_like_fedora
  on_undeclare = "leave"
}

user "admin" {
  for_each        = var.admins
  name            = each.key
  shell           = "/bin/bash"
  groups          = var.groups != null ? var.groups : [local.is_like_fedora ? "wheel" : "sudo"]
  authorized_keys = each.value
}

# The rules name people, because a session keeps its groups after its user has left them.
file "/etc/sudoers.d/50-admins" {
  content  = join("", [for name in keys(var.admins) : "${name} ALL=(ALL:ALL) NOPASSWD: ALL\n"])
  mode     = "0440"
  validate = ["visudo", "--check", "--file", "%s"]
}

data "command" "leavers" {
  run     = concat(["sh", "-c", "for name; do ! entry=$(getent passwd $name) || echo $${entry%%:*}; done", "sh"], tolist(var.leavers))
  default = ""
}

locals {
  # A leaver who never had an account on this host gets none.
  leavers = toset(compact(split("\n", data.command.leavers.stdout)))

  end_sessions = "/usr/local/sbin/golem-end-sessions"
}

# An expired account also refuses the keys that its owner added.
user "leaver" {
  for_each  = local.leavers
  name      = each.key
  expires   = "2000-01-01"
  groups    = []
  exclusive = true
}

apt "procps" { when = length(local.leavers) > 0 && !local.is_like_fedora }

file "end-sessions" {
  when   = length(local.leavers) > 0
  path   = local.end_sessions
  source = "end-sessions.sh"
  mode   = "0755"
  diff   = "brief"
}

command "end-sessions" {
  description = "end the sessions of ${each.key}"

  for_each     = local.leavers
  name         = "end-sessions-of-${each.key}"
  run          = [local.end_sessions, each.key]
  triggered_by = ["user:${each.key}"]
  on_undeclare = "leave"
  on_change    = "rerun"
  retry        = true
  global       = true
  moved_from   = "command:end-sessions-of-${each.key}"
}

check "command" {
  description = "${each.key} may use sudo"

  for_each = var.admins
  run      = ["sudo", "--list", "--other-user=${each.key}", "/bin/sh"]
}

locals {
  # A key with a forced command gives no shell.
  with_keys = [for name, keys in var.admins : name if anytrue([for key in keys : !strcontains(key, "command=")])]
}

# /proc/self/exe is the golem that runs the check.
check "command" {
  description = "the host's sshd admits the admins"

  when = length(local.with_keys) > 0
  run  = concat(["/proc/self/exe", "for-module", "admins", "are-admitted"], local.with_keys)
}

# This check also covers AllowUsers, which the module sshd may change later in the run. So it must not fail the leaf.
check "command" {
  description = "the admins can log in"

  when    = length(local.with_keys) > 0 && var.check_logins
  run     = concat(["/proc/self/exe", "for-module", "admins", "can-log-in"], local.with_keys)
  monitor = true
}

# sudo takes the last rule that matches. A rollback would not remove a later rule, so this check must not fail the leaf.
check "command" {
  description = "sudo asks no admin for a missing password"

  when    = length(var.admins) > 0
  run     = concat(["/proc/self/exe", "for-module", "admins", "can-use-sudo"], keys(var.admins))
  monitor = true
}
