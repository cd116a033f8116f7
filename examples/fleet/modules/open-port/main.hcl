locals {
  program = "/usr/local/sbin/golem-firewall"
  file    = "/etc/golem-open-port/${var.name}.nft"

  sources = var.from == null ? [] : var.from
  wanted  = [{ from = var.from == null ? tolist([""]) : var.from, tcp = var.tcp, udp = var.udp }]

  # A precondition cannot ask this, because the firewall may come in the same run. /proc/self/exe is the golem that applies.
  finds_firewall = ["/proc/self/exe", "for-module", "open-port", "find-firewall"]
}

precondition {
  condition     = !contains(concat([host.os.id], host.os.like), "fedora")
  error_message = "The module open-port needs Debian's packages, so it cannot run on ${host.os.id}. Use firewall-cmd."
}

file "rules" {
  path = local.file
  content = join("", concat(
    [for line in local.port_summary : "# ${line}"],
    [for accept in local.accepts : "add rule inet golem listed ${accept} comment \"${var.name}\"\n"],
  ))
  validate = host.booted ? concat(local.finds_firewall, ["%s"]) : null
}

# Its undo runs after the file is gone.
command "load" {
  description = "load the ports of ${var.name} into the firewall"

  run          = [local.program, "refresh"]
  undo         = "if [ -x ${local.program} ]; then ${local.program} refresh; fi"
  triggered_by = [local.file]

  name   = "open-port-${var.name}"
  global = true
}

check "command" {
  description = "the firewall reads the ports of ${var.name}"

  when = host.booted
  run  = local.finds_firewall
}
