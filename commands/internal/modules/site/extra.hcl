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

  # Each proxy_set_header that stands in no block.
  extra_headers = [
    for i in [for i, name in local.extra_names : i if name == "proxy_set_header"] :
    local.extra_directives[i] if sum(slice(local.extra_steps, 0, i + 1)) == 0
  ]
  extra_header_names = [for directive in local.extra_headers : lower(regex("^\\w+[\\s\"']*([\\w-]*)", directive)[0])]
}
