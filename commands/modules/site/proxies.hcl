# Behind a load balancer: trusted_proxies.
locals {
  has_proxies = length(var.trusted_proxies) > 0

  # The nginx variables with the visitor's scheme, host and port.
  visitor = {
    scheme = local.has_proxies ? "$golem_scheme" : "$scheme"
    host   = local.has_proxies ? "$golem_host" : local.direct_host
    port   = local.has_proxies ? "$golem_port" : "$server_port"
  }
  direct_host = local.is_usual_port ? "$host" : "$host:$server_port"

  # An application may believe each of these headers, so none may come from the visitor. nginx sends no empty one.
  forwarded = {
    X-Real-IP          = "$remote_addr"
    X-Forwarded-For    = "$remote_addr"
    X-Forwarded-Proto  = local.visitor.scheme
    X-Forwarded-Host   = local.visitor.host
    X-Forwarded-Port   = local.visitor.port
    Forwarded          = "\"\""
    X-Forwarded-Prefix = "\"\""
    X-Forwarded-Scheme = "\"\""
    X-Forwarded-Ssl    = "\"\""
  }
  param_names = { for name, _ in local.forwarded : name => "HTTP_${upper(replace(name, "-", "_"))}" }

  open_networks = [for network in var.trusted_proxies : network if endswith(network, "/0")]
  proxies_remark = var.allow == null || length(local.open_networks) == 0 ? null : join(" ", [
    "trusted_proxies has ${local.open_networks[0]}, so each visitor can claim an address in allow.",
    "Name only the addresses of your proxies.",
  ])

  proxies = !local.has_proxies ? null : {
    networks    = distinct(var.trusted_proxies)
    scheme_from = distinct(concat(var.trusted_proxies, var.health == null ? [] : [local.check_address]))
    is_trusted  = "$golem_proxy_${substr(sha256(local.name), 0, 8)}" # all sites share the variables of geo
    direct_host = local.direct_host

    directives = {
      for name, value in {
        real_ip_header    = "X-Forwarded-For"
        real_ip_recursive = "on"
        absolute_redirect = "off" # nginx would write its own scheme and port
      } : name => value if !contains(local.outer_names, name)
    }
  }

  # The check asks as a balancer does for a visitor with HTTPS. An application that still redirects there has a loop.
  has_backend   = try(var.app.url, var.proxy) != null || try(var.app.fastcgi, null) != null
  check_headers = local.has_backend || local.has_proxies ? { X-Forwarded-Proto = "https" } : null
}
