# Behind a load balancer: trusted_proxies.
locals {
  has_proxies = length(var.trusted_proxies) > 0

  # The nginx variables with the visitor's scheme and host.
  visitor = {
    scheme = local.has_proxies ? "$golem_scheme" : "$scheme"
    host   = local.has_proxies ? "$golem_host" : local.direct_host
  }
  direct_host = local.is_usual_port ? "$host" : "$host:$server_port"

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
