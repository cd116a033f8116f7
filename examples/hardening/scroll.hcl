# What a server that is open to the net asks of its kernel and of sshd. sshd reads it without being stopped.
name = "hardening"

policy { on_worse = "rollback" }

variable "ssh_users" {
  description = "Who may log in over SSH; empty for everybody."
  type        = list(string)
  default     = []
}

variable "parameters" {
  description = "Parameters of the kernel."
  type        = map(string)
  default = {
    "kernel.dmesg_restrict"                 = "1"
    "kernel.kptr_restrict"                  = "2"
    "net.ipv4.conf.all.rp_filter"           = "1"
    "net.ipv4.conf.all.accept_redirects"    = "0"
    "net.ipv4.conf.all.send_redirects"      = "0"
    "net.ipv4.conf.all.accept_source_route" = "0"
    "net.ipv4.tcp_syncookies"               = "1"
    "net.ipv6.conf.all.accept_redirects"    = "0"
  }
}

sysctl "kernel" {
  for_each = var.parameters
  name     = each.key
  value    = each.value
}

file "/etc/ssh/sshd_config.d/50-hardening.conf" {
  content = <<EOT
PermitRootLogin prohibit-password
PasswordAuthentication no
KbdInteractiveAuthentication no
X11Forwarding no
MaxAuthTries 3
%{if length(var.ssh_users) > 0~}
AllowUsers ${join(" ", var.ssh_users)}
%{endif~}
EOT
  mode    = "0600"
}

service "ssh.service" {
  reload_on = ["/etc/ssh/sshd_config.d"]
}
