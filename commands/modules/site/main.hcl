precondition {
  condition     = !contains(concat([host.os.id], host.os.like), "fedora")
  error_message = "The module site needs Debian's packages, so it cannot run on ${host.os.id}. Use the kinds dnf, file and service."
}

# nginx gives unknown names to a port's first server. So the site's file goes behind a server that gets them today.
data "nginx" "site" {
  name    = local.name
  domains = var.domains
  listen  = [for pair in setproduct(local.addresses, distinct([var.port, local.public_port])) : "${pair[0]}${pair[1]}"]
  remark  = local.proxies_remark
  default = "/etc/nginx/conf.d/${local.name}.conf"
}

locals {
  name      = coalesce(var.name, replace(var.domains[0], "*", "wildcard"))
  conf      = data.nginx.site.path
  addresses = var.ipv6 ? ["", "[::]:"] : [""]

  scheme        = var.certificate == null ? "http" : "https"
  public_port   = var.certificate == null ? var.port : var.tls_port
  is_usual_port = local.public_port == (var.certificate == null ? 80 : 443)

  headers = merge({ Host = local.visitor.host, Upgrade = "$websocket", Connection = "$websocket_connection" }, local.forwarded)

  root      = try(var.app.root, var.root)
  is_static = var.root != null || try(var.app.url == null && var.app.fastcgi == null, false)
  fallback  = var.fallback != null ? "/${trimprefix(var.fallback, "/")}" : try(var.app.fallback, null)

  # nginx refuses a second "location /", and an included file may have one.
  has_own_routes = local.extra_routes_files || (contains(local.outer_names, "include") && local.fallback == null)

  gzip = {
    gzip            = "on"
    gzip_vary       = "on"
    gzip_proxied    = "any"
    gzip_comp_level = 4
    gzip_min_length = 256
    gzip_types      = "text/css text/plain text/xml text/javascript application/javascript application/json application/xml application/wasm image/svg+xml"
  }

  # nginx 1.25 has replaced the parameter http2 of listen with a directive.
  has_new_nginx = try(tonumber(host.os.version_id) >= { debian = 13, ubuntu = 25 }[host.os.id], false)
  http2         = contains(local.outer_names, "http2") ? "" : local.has_new_nginx ? "directive" : "parameter"

  static = merge(try(var.app.static, {}), var.static)

  hsts_seconds = try(tobool(var.hsts) ? 365 * 24 * 3600 : null, var.hsts)
  hsts         = local.hsts_seconds == null ? [] : ["add_header Strict-Transport-Security \"max-age=${local.hsts_seconds}\" always;"]

  # nginx ignores a server's add_header in a location that has its own. So the location of the uploads repeats them.
  upload_headers = distinct(concat(["add_header X-Content-Type-Options nosniff always;"], local.hsts, [
    for directive in local.extra_answer_headers : directive if !can(regex("(?i)^add_header\\W+x-content-type-options", directive))
  ]))

  # The module certificate watches its own, which may be short-lived.
  is_renewed  = try(startswith(var.certificate.chain, "/etc/certificates/"), false)
  expiry_days = var.expiry_days != null ? var.expiry_days : local.is_renewed ? null : 14

  # As patterns, which match a file, a link or an archive, and which may match nothing.
  certificate_keys = var.certificate == null ? [] : distinct([
    for path in [var.certificate.chain, var.certificate.key, dirname(var.certificate.chain), dirname(var.certificate.key)] :
    "*:${replace(path, "/[\\[*?]/", "?")}"
  ])

  settings = {
    name          = local.name
    domains       = var.domains
    root          = local.root
    proxy         = try(var.app.url, var.proxy)
    redirect      = var.redirect
    has_app       = var.app != null
    fastcgi       = try(var.app.fastcgi, null)
    instances     = try(var.app.instances, [])
    upstream      = "golem-${local.name}"
    host          = local.headers.Host
    certificate   = var.certificate
    port          = var.port
    tls_port      = var.tls_port
    addresses     = local.addresses
    max_body_size = var.max_body_size
    extra         = trimspace(var.extra)
    static        = local.static
    fallback      = local.fallback
    previous      = try(var.app.previous, null)
    writable      = [for path in try(var.app.writable, []) : replace(path, "/[^\\w/-]/", ".+")] # as regular expressions
    routes_files  = local.is_static && !local.has_own_routes
    revalidates   = !local.extra_sets_expiry
    streams       = !local.extra_sets_buffering
    gzip          = { for name, value in local.gzip : name => value if !contains(local.outer_names, name) }
    http2         = local.http2
    hides_version = !local.extra_sets_tokens
    ciphers       = "ECDHE+AESGCM:ECDHE+CHACHA20" # for TLS 1.2; TLS 1.3 has no weak ones
    sets_ciphers  = !local.extra_sets_ciphers
    hsts          = local.hsts
    allow         = var.allow
    passwords     = local.has_passwords ? local.password_file : null
    health        = var.health
    health_client = local.health_client
    proxies       = local.proxies
    deny_rules    = length(local.served) > 0 ? local.deny_rules : null

    # The modules app and python-app keep uploads in such a directory.
    uploads        = [for path, directory in local.static : path if can(regex("^/var/lib/[^/]+-uploads/?$", directory))]
    upload_headers = local.upload_headers

    # nginx ignores a server's proxy_set_header in a location that has its own. So the location repeats those of extra.
    headers = concat(
      [for name, value in local.headers : "proxy_set_header ${name} ${value};" if !contains(local.extra_header_names, lower(name))],
      local.extra_headers,
    )
    # The same holds for fastcgi_param, where HTTP_X replaces the visitor's header X. The probes of app look for the comment.
    forwarded_params = [
      for name, param in local.param_names :
      lookup(local.extra_params, param, "fastcgi_param ${param} ${local.forwarded[name]} if_not_empty; # ${name} ${local.forwarded[name]};")
    ]
    large_headers      = var.app == null || local.extra_sets_buffers ? [] : [try(var.app.fastcgi, null) == null ? "proxy" : "fastcgi"]
    serves_files       = local.root != null || contains(local.extra_names, "root") || contains(local.extra_names, "alias")
    shows_debians_page = var.root == "/var/www/html" && !contains(local.extra_names, "index")
  }
  # The server blocks that refuse unknown host names have a template of their own. They resemble the site's server blocks,
  # so in one shared template, golem add --update could merge a user's edit into the wrong block.
  listeners = { for name in ["addresses", "port", "tls_port", "http2", "certificate", "ciphers"] : name => local.settings[name] }
  unstamped = templatefile("site.conf.tftpl", merge(local.settings, {
    stamp       = ""
    other_names = templatefile("other_names.conf.tftpl", merge(local.listeners, { stamp = "" }))
  }))
  # A name that only this version of the site answers to: nginx reports no reload that failed.
  stamp = "${substr(sha256(local.unstamped), 0, 8)}.invalid"

  site_text = templatefile("site.conf.tftpl", merge(local.settings, {
    stamp       = local.stamp
    other_names = templatefile("other_names.conf.tftpl", merge(local.listeners, { stamp = local.stamp }))
  }))
}

claims = distinct([
  for pair in setproduct(var.domains, [var.port, local.public_port]) :
  contains([80, 443], pair[1]) ? "domain:${pair[0]}" : "domain:${pair[0]}:${pair[1]}"
])

precondition {
  condition     = data.nginx.site.conflict == ""
  error_message = data.nginx.site.conflict
}

apt "nginx" {}

# nginx refuses a name of more than 46 characters unless its table has more room.
line "long-names" {
  when  = max([for d in var.domains : length(d)]...) > 46
  path  = "/etc/nginx/nginx.conf"
  line  = "\tserver_names_hash_bucket_size 512;"
  match = "^\\s*#?\\s*server_names_hash_bucket_size\\s"
}

file "passwords" {
  when    = local.has_passwords
  path    = local.password_file
  content = local.password_lines
  group   = coalesce(data.nginx.site.group, "www-data")
  mode    = "0640"

  remove_early = false # nginx reads it at each request
}

file "site" {
  path    = local.conf
  content = local.site_text
  mode    = issensitive(local.site_text) ? "0600" : null
  diff    = "named"

  # The condition uses no local: validate skips such a condition in a module that reads data.
  refuse = nonsensitive(var.basic_auth == null || var.certificate != null || length(var.trusted_proxies) > 0 || strcontains(var.extra, "ssl_certificate")) ? null : {
    harm = "the site has no certificate, so the passwords of basic_auth would cross the network in clear text"
    cures = [
      "trusted_proxies = [\"127.0.0.1\"] # a proxy or a tunnel encrypts",
      "certificate = scroll.certificate.files # from that module",
    ]
  }

  # A new first domain renames the file. The old one serves while a leaf above orders the certificate.
  remove_early = false
}

# /proc/self/exe is the golem that applies this scroll.
command "htaccess" {
  description = "deny the directories of ${local.name} whose .htaccess denies all"

  when         = length(local.served) > 0
  name         = local.deny_step
  global       = true
  run          = concat(["/proc/self/exe", "for-module", "site", "deny"], local.deny_arguments)
  onlyif       = concat(["/proc/self/exe", "for-module", "site", "needs-deny"], local.deny_arguments)
  undo         = ["rm", "-f", local.deny_rules]
  on_change    = "rerun"
  timeout      = "10m"
  triggered_by = local.htaccess_sources
}

service "nginx" {
  state     = "running"
  enabled   = true
  reload_on = concat(["file:${local.conf}"], length(local.served) > 0 ? ["command:${local.deny_step}"] : [], local.certificate_keys)
}

check "http" {
  description = "nginx has loaded the site ${local.name}"

  url      = "http://${local.stamp}:${var.port}/.well-known/golem-site"
  resolve  = "127.0.0.1"
  contains = local.stamp
}

# Of two sites with one domain, nginx takes the first. Any site of this module may answer: the domain may be moving here from a
# site that changes later in the run.
check "http" {
  description = "no other site of nginx takes ${each.key}"

  for_each = toset(var.domains)
  url      = "http://${replace(each.key, "*", "any")}:${var.port}/.well-known/golem-site"
  resolve  = "127.0.0.1"
  contains = "golem site"
}

check "tls" {
  description = "nginx serves the certificate of ${local.name}"

  when        = var.certificate != null
  address     = "127.0.0.1:${var.tls_port}"
  server_name = local.stamp
  certificate = try(var.certificate.chain, null)
}

check "tls" {
  description = "the certificate of ${local.name} lasts ${coalesce(local.expiry_days, 0)} more days"

  when        = var.certificate != null && local.expiry_days != null
  address     = "127.0.0.1:${var.tls_port}"
  server_name = replace(var.domains[0], "*", "any")
  days_left   = local.expiry_days
  monitor     = true
}

check "http" {
  description = "${each.key} answers at ${var.health}"

  for_each     = toset(var.domains)
  when         = var.health != null
  url          = "${local.scheme}://${replace(each.key, "*", "any")}:${local.public_port}${var.health}"
  resolve      = "127.0.0.1"
  from         = local.has_proxies ? local.check_address : local.health_client
  headers      = local.has_proxies ? merge(local.check_headers, { Host = replace(each.key, "*", "any") }) : local.check_headers
  verify       = false
  status_below = 500
  monitor      = true
}
