locals {
  in_public = trimprefix("${local.public}/", "./")
  served = merge(
    { for url, path in local.static : url => "${local.current}/${contains(local.copied_static, path) ? "static" : "code"}/${path}" },
    var.uploads == null ? {} : { (var.uploads) = local.uploads },
  )
}

output "site" {
  description = "All that a site needs to serve the application, for its input app."
  value = {
    url       = local.url
    root      = local.has_command && local.public == "." ? null : "${local.current}/public"
    fastcgi   = var.php ? "unix:${local.php_socket}" : null
    static    = local.served
    instances = [for port in local.ports : { address = "127.0.0.1:${port}", ready = "/run/app-${var.name}-${port}/ready" }]
    fallback  = local.fallback
    previous  = local.is_static ? "${local.current}/previous" : null
    writable  = [for path in local.writable : "/${trimprefix(path, local.in_public)}" if startswith(path, local.in_public)]
  }
}

output "url" {
  description = "Where the main instance listens. null without a port."
  value       = local.url
}

output "root" {
  description = "The directory with the code of the release that runs."
  value       = "${local.current}/code"
}

output "static" {
  description = "The directories with static files and uploads, by URL path."
  value       = local.served
}
