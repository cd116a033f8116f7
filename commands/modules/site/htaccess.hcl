# nginx reads no .htaccess, so golem writes rules for the directories that one denies.
locals {
  served = merge(local.static, local.root == null ? {} : { "/" = local.root })

  deny_step      = "site-${local.name}-htaccess"
  deny_rules     = "/etc/nginx/golem-${local.name}.deny-rules"
  deny_arguments = concat([local.deny_rules], flatten([for url, directory in local.served : [url, directory]]))

  # As patterns, which may match nothing. A release of app or python-app has its files once its command "switch" has run.
  htaccess_sources = distinct([
    for directory in values(local.served) : try(
      "command:${join("-", regex("^/opt/((?:python-)?app)/([^/]+)/current/", directory))}-switch*",
      "${replace(replace("${directory}/", "//(\\.?/)+/", "/"), "/\\.\\.|[\\[*?]/", "?")}**/.htaccess",
    )
  ])
}
