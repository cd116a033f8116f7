# What the site needs to know about the directives in extra.
locals {
  quoted = "\"(?:[^\"\\\\]|\\\\.)*\"|'(?:[^'\\\\]|\\\\.)*'"

  # Each ends in a semicolon or a brace.
  extra_directives = [
    for text in regexall("\\s*#.*|(?:${local.quoted}|\\$\\{\\w+\\}|[^;{}])*[;{}]", var.extra) :
    trimspace(text) if !startswith(trimspace(text), "#")
  ]
  extra_names = [for directive in local.extra_directives : regex("^\\w*", directive)]
  extra_steps = [for directive in local.extra_directives : endswith(directive, "{") ? 1 : endswith(directive, "}") ? -1 : 0]

  # nginx wants the sizes of its buffers to fit each other.
  extra_sets_buffers = anytrue([for name in local.extra_names : can(regex("^(proxy|fastcgi)_.*(buffers|buffer_size|temp_file)", name))])

  # The directives that stand in no block, and that replace one of the module's.
  replacing = "^(proxy_set_header|fastcgi_param|gzip|http2|real_ip_|absolute_redirect|server_tokens|ssl_ciphers|expires|add_header|try_files|include|location\\s+(\\^~\\s*)?/\\s*\\{|(proxy|fastcgi)_(buffering|cache|store))"
  outer_directives = [
    for i in [for i, directive in local.extra_directives : i if can(regex(local.replacing, directive))] :
    local.extra_directives[i] if sum(concat([0], slice(local.extra_steps, 0, i))) == 0
  ]
  outer_names = [for directive in local.outer_directives : regex("^\\w*", directive)]

  extra_routes_files   = length(setintersection(local.outer_names, ["location", "try_files"])) > 0
  extra_sets_expiry    = anytrue([for directive in local.outer_directives : can(regex("(?i)^expires|^add_header\\W+cache-control", directive))])
  extra_sets_buffering = anytrue([for name in local.outer_names : can(regex("_(buffering|cache|store)$", name))]) # a cache needs buffers

  # nginx refuses a second one of these directives, and an included file may have one.
  extra_sets_tokens  = length(setintersection(local.outer_names, ["server_tokens", "include"])) > 0
  extra_sets_ciphers = length(setintersection(local.outer_names, ["ssl_ciphers", "include"])) > 0

  extra_answer_headers = [for directive in local.outer_directives : directive if startswith(directive, "add_header")]

  extra_headers      = [for directive in local.outer_directives : directive if startswith(directive, "proxy_set_header")]
  extra_header_names = [for directive in local.extra_headers : lower(regex("^\\w+[\\s\"']*([\\w-]*)", directive)[0])]

  extra_params = merge([
    for directive in local.outer_directives : { (regex("^\\w+[\\s\"']*(\\w*)", directive)[0]) = directive } if startswith(directive, "fastcgi_param")
  ]...)
}
