name = "jump"

scroll "ssh" {
  # An admin who has logged in here reaches each host by its name, as in "ssh web1".
  file "/etc/ssh/ssh_config.d/fleet.conf" {
    content = join("", [for name, h in hosts : "Host ${name}\n  HostName ${h.vars.ip}\n"])
  }
}

# Only ssh is open. The host's later scrolls open their own ports.
scroll "firewall" {
  source = "../modules/firewall"
}

output "admin_networks" {
  value = ["10.0.0.0/24"]
}
