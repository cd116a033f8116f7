name = "jump"

# An admin who has logged in here reaches each host by its name, as in "ssh web1".
file "/etc/ssh/ssh_config.d/fleet.conf" {
  content = join("", [for name, h in hosts : "Host ${name}\n  HostName ${h.vars.ip}\n"])
}
