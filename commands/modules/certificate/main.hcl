precondition {
  condition     = !contains(concat([host.os.id], host.os.like), "fedora")
  error_message = "The module certificate needs Debian's packages, so it cannot run on ${host.os.id}. Use the kinds dnf, file and service."
}

# A self-signed certificate comes first, so that a server can start whatever the ACME server does. The link "current" then
# moves to the certificate that certbot got.

# The module restic marks a copy of a server, which must order and renew no certificate. Neither may golem test.
data "command" "read-only" {
  run     = ["sh", "-c", "! test -e $0 || cat $0", "/var/lib/golem-restic/read-only"]
  default = ""
}

# The server for challenges must take no requests for unknown names from another server.
data "nginx" "challenge" {
  name    = local.name
  path    = local.conf
  listen  = local.by_nginx ? compact(["80", var.ipv6 ? "[::]:80" : ""]) : []
  default = local.conf
}

precondition {
  condition     = data.nginx.challenge.conflict == ""
  error_message = data.nginx.challenge.conflict
}

locals {
  name   = coalesce(var.name, replace(var.domains[0], "*", "wildcard"))
  dir    = "/etc/certificates/${local.name}"
  manage = "${local.dir}/manage"

  renewals = "/etc/certificates/_renewals" # one script for all certificates; no name begins with _

  ordered  = var.acme != null
  is_copy  = host.test || data.command.read-only.stdout != ""
  by_nginx = local.ordered && var.challenge == "nginx"
  webroot  = "/var/lib/acme-challenge" # the module site serves it, too
  probe    = ".well-known/acme-challenge/probe-${local.name}"
  conf     = "/etc/nginx/sites-enabled/zz-acme-${local.name}"
  servers = {
    letsencrypt         = "https://acme-v02.api.letsencrypt.org/directory"
    letsencrypt-staging = "https://acme-staging-v02.api.letsencrypt.org/directory"
  }
  server  = local.ordered ? lookup(local.servers, var.acme, var.acme) : ""
  request = concat([local.server, local.by_nginx ? "webroot" : "standalone"], var.domains)
  role    = local.ordered ? "stand-in" : "in-use"
}

scroll "key" {
  apt "openssl" {}

  directory "certificate" {
    path = local.dir
  }

  # It has the domains, so that two certificates of one name contradict each other, and do not replace each other in every run.
  file "manage" {
    path    = local.manage
    content = templatefile("manage.sh.tftpl", { name = local.name, domains = var.domains, dir = local.dir, webroot = local.webroot, reload = var.reload, renewals = local.renewals })
    mode    = "0755"
    diff    = "brief"
  }

  dataset "certificates" {
    paths   = concat(["/etc/certificates"], formatlist("/etc/letsencrypt/%s", ["accounts", "archive", "live", "renewal"]))
    exclude = ["/etc/certificates/*/manage", local.renewals]
  }

  # The key is data, so nothing undoes this.
  command "self-sign" {
    description = "make a self-signed certificate for ${join(", ", var.domains)}"

    name       = "self-sign-${local.name}"
    global     = true
    moved_from = "command:self-sign"
    run        = concat([local.manage, "self-sign", local.role], var.domains)
    unless     = concat([local.manage, "is-self-signed", local.role], var.domains)
    on_change  = "rerun"
  }

  check "command" {
    description = "the key fits the certificate of ${local.name}"

    run = [local.manage, "key-fits"]
  }

  check "command" {
    description = "the certificate of ${local.name} is valid"

    run     = concat([local.manage, "is-valid"], var.domains)
    monitor = true
  }
}

scroll "certbot" {
  when  = local.ordered
  needs = ["key"]

  # Its purge would delete /etc/letsencrypt.
  apt "certbot" {
    purge = false
  }

  service "certbot.timer" {
    state   = "running"
    enabled = true
  }

  file "hook" {
    path    = "/etc/letsencrypt/renewal-hooks/deploy/golem-${local.name}"
    content = "#!/bin/sh\nexec ${local.manage} renewed\n"
    mode    = "0755"
    diff    = "brief"
  }

  file "renewals" {
    path   = local.renewals
    source = "renewals.sh"
    mode   = "0755"
    diff   = "brief"
  }

  # /etc/environment has the host's proxy, which systemd gives to no unit by itself.
  file "before-renewal" {
    path    = "/etc/systemd/system/certbot.service.d/golem.conf"
    content = "[Service]\nEnvironmentFile=-/etc/environment\nExecStartPre=-${local.renewals}\n${local.is_copy ? "ExecCondition=/bin/false\n" : ""}"
    diff    = "brief"
  }

  apt "nginx" {
    when = local.by_nginx
  }

  file "probe" {
    when    = local.by_nginx
    path    = "${local.webroot}/${local.probe}"
    content = "ready for ${local.name}\n"
    diff    = "brief"
  }

  file "challenge" {
    when    = local.by_nginx
    path    = local.conf
    content = templatefile("challenge.conf.tftpl", { domains = var.domains, webroot = local.webroot, ipv6 = var.ipv6 })
    diff    = "brief"
  }

  service "nginx" {
    when      = local.by_nginx
    state     = "running"
    enabled   = true
    reload_on = ["file:${local.conf}"]
  }

  # The ACME server is asked only once this host would answer its challenges.
  check "http" {
    description = "${each.key} answers the challenge of the certificate authority"

    for_each = toset(var.domains)
    when     = local.by_nginx
    url      = "http://${each.key}/${local.probe}"
    resolve  = "127.0.0.1"
    contains = "ready for ${local.name}"
  }

  check "command" {
    description = "the certificate of ${local.name} is renewed in time"

    when    = !local.is_copy
    run     = [local.manage, "is-renewed"]
    monitor = true
  }
}

# A leaf of its own, so that a refusal rolls back neither certbot nor its account.
scroll "order" {
  when  = local.ordered && !local.is_copy
  needs = ["certbot"]

  policy {
    on_exhaust = "keep" # a failed order changes nothing, and the order under an earlier name cannot run again

    retry {
      max_attempts = 1
    }
  }

  command "order" {
    description = "order a certificate for ${join(", ", var.domains)}"

    name       = "order-${local.name}"
    global     = true
    moved_from = "command:order-${local.name}"
    run        = concat([local.manage, "order", var.email == null ? "" : var.email], local.request)
    unless     = concat([local.manage, "is-ordered"], local.request)
    undo       = [local.renewals, "--without", local.name]
    on_change  = "rerun"
    retry      = true
  }
}

output "files" {
  description = "The paths of the certificate with its chain, and of its key."
  value       = { chain = "${local.dir}/current/fullchain.pem", key = "${local.dir}/current/privkey.pem" }
}
