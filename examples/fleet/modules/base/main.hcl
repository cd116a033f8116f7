# What every host has: it knows the others by name, and says what it is for.
line "neighbour" {
  for_each = hosts
  path     = "/etc/hosts"
  line     = "${each.value.vars.ip} ${each.key}.internal"
}

file "/etc/motd" {
  content = "${host.name} (${join(", ", host.groups)}) is managed by golem.\n"
}
