name = "fleet"

policy { on_worse = "rollback" }

scroll "base" {
  file "/etc/motd" {
    content = "${host.hostname} is managed by golem\n"
  }
}
