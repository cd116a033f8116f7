# Receives the mail of one domain with Postfix, and serves it by IMAP with Dovecot.
name = "mail"

variable "domain" {
  type    = string
  default = "example.test"
}

variable "aliases" {
  description = "Further addresses, and the user who gets their mail."
  type        = map(string)
  default     = { info = "ann", postmaster = "ann" }
}

variable "public" {
  description = "Whether other hosts can connect."
  type        = bool
  default     = false
}

data "secret" "ann" {}
data "secret" "bob" {}

locals {
  passwords = { # each user gets a mailbox
    ann = data.secret.ann.value
    bob = data.secret.bob.value
  }
  users = toset(keys(local.passwords))
  tables = {
    mailboxes = [for user in local.users : "${user}@${var.domain} ok\n"]
    virtual   = [for from, to in var.aliases : "${from}@${var.domain} ${to}@${var.domain}\n"]
  }
  dovecot = contains(["bullseye", "bookworm", "jammy", "noble"], host.os.codename) ? "2.3" : "2.4"
}

debconf "postfix/main_mailer_type" {
  type  = "select"
  value = "Local only"
}
debconf "postfix/mailname" {
  type  = "string"
  value = "mail.${var.domain}"
}
apt "packages" {
  for_each   = toset(["postfix", "dovecot-imapd", "dovecot-lmtpd", "openssl"])
  name       = each.key
  recommends = false
}

user "vmail" {
  system = true
  home   = "/var/vmail"
}
directory "/var/vmail" {
  owner = "vmail"
  group = "vmail"
  mode  = "0750"
}
dataset "mail" { # for the module restic, if the host has it
  paths  = ["/var/vmail"]
  stop   = ["dovecot"]          # also while a restore moves the mail
  ignore = ["/var/lib/dovecot"] # Dovecot makes these files anew
}

# A password file: each user's command adds one line, and its undo removes that line.
command "logins" {
  run     = ["install", "--group=dovecot", "--mode=0640", "/dev/null", "/etc/dovecot/users"]
  creates = "/etc/dovecot/users"
  capture = true
}
command "login" {
  for_each    = local.users
  name        = "login-${each.key}"
  description = "add the login of ${each.key}"
  run         = ["sh", "-ec", "hash=$(openssl passwd -6 -stdin); echo \"$LOGIN:{SHA512-CRYPT}$hash\" >>/etc/dovecot/users"]
  env         = { LOGIN = "${each.key}@${var.domain}" }
  stdin       = local.passwords[each.key]
  unless      = ["grep", "-qs", "^${each.key}@${var.domain}:", "/etc/dovecot/users"]
  capture     = true
}

line "no-system-users" {
  path  = "/etc/dovecot/conf.d/10-auth.conf"
  match = "^#?!include auth-system.conf.ext"
  line  = "#!include auth-system.conf.ext"
}
file "/etc/dovecot/conf.d/99-site.conf" {
  content = "listen = ${var.public ? "*" : "127.0.0.1"}\n${file("${path.module}/files/dovecot-${local.dovecot}.conf")}"
}

# Tables that a command builds: Postfix reads only the .db file that postmap makes of each text.
file "table" {
  for_each = local.tables
  path     = "/etc/postfix/${each.key}"
  content  = join("", each.value)
}
command "postmap" {
  for_each     = local.tables
  name         = "postmap-${each.key}"
  run          = ["postmap", "hash:/etc/postfix/${each.key}"]
  triggered_by = ["/etc/postfix/${each.key}"]
  capture      = true
}

entry "postfix" {
  for_each = {
    myhostname              = "mail.${var.domain}"
    mydestination           = "mail.${var.domain}, localhost"
    inet_interfaces         = var.public ? "all" : "127.0.0.1"
    inet_protocols          = "ipv4"
    virtual_mailbox_domains = var.domain
    virtual_mailbox_maps    = "hash:/etc/postfix/mailboxes"
    virtual_alias_maps      = "hash:/etc/postfix/virtual"
    virtual_transport       = "lmtp:unix:private/dovecot-lmtp"
  }
  path  = "/etc/postfix/main.cf"
  key   = each.key
  value = each.value
}

service "dovecot" {
  state     = "running"
  reload_on = ["/etc/dovecot", "command:logins"]
}
service "postfix" {
  state      = "running"
  restart_on = ["/etc/postfix/main.cf"] # a reload does not apply inet_interfaces
}

check "tcp" { address = "127.0.0.1:25" }
check "tcp" { address = "127.0.0.1:143" }
