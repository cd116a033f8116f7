# The modules firewall and open-port share this file. Each sets local.wanted, a list of { from, tcp, udp }, and local.sources.
locals {
  all_ports   = flatten([for rule in local.wanted : concat(rule.tcp, rule.udp)])
  port_bounds = { for port in distinct(local.all_ports) : port => try([for n in compact(regex("^([1-9][0-9]*)(?:-([1-9][0-9]*))?$", port)) : tonumber(n)], [0]) }
  wrong_ports = [for port, bounds in local.port_bounds : port if bounds[0] == 0 || max(bounds...) > 65535 || bounds[0] != min(bounds...)]

  wrong_sources = [for source in local.sources : source if !can(cidrhost(strcontains(source, "/") ? source : "${source}/32", 0))]

  # One for each protocol, port and source. The source "" is everybody.
  openings = distinct(flatten([
    for rule in local.wanted : [
      for protocol in ["tcp", "udp"] : [
        for pair in setproduct(rule[protocol], rule.from) : { protocol = protocol, port = pair[0], from = pair[1] }
      ]
    ]
  ]))

  accepts = [
    for o in local.openings :
    "${o.from == "" ? "" : "${strcontains(o.from, ":") ? "ip6" : "ip"} saddr ${o.from} "}meta l4proto ${o.protocol} ct original proto-dst ${o.port} accept"
  ]

  ports_by_source = { for o in local.openings : "${coalesce(o.from, "everybody")}: ${o.protocol}" => o.port... }
  port_summary    = [for source, ports in local.ports_by_source : "open to ${source} ${join(", ", ports)}\n"]
}
