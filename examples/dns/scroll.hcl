# An authoritative name server for one zone, with BIND.
name = "dns"

variable "zone" {
  type    = string
  default = "example.test"
}

variable "serial" {
  description = "Raise it with each change of the zone. Secondaries fetch only a higher one."
  type        = number
  default     = 1
}

variable "www" {
  description = "The address of the name www."
  type        = string
  default     = "192.0.2.10"
}

variable "address" {
  description = "The IPv4 address on which the server listens."
  type        = string
  default     = "127.0.0.1"
}

variable "secondaries" {
  description = "The addresses of the servers that copy the zone."
  type        = list(string)
  default     = []
}

locals {
  records     = { ns = var.address, www = var.www }
  secondaries = join("", [for address in var.secondaries : "${address}; "])
}

# This file comes before the package, so that the server never starts as a resolver.
file "/etc/bind/named.conf.options" {
  content = <<-EOT
    options {
      directory "/var/cache/bind";
      listen-on { ${var.address}; };
      listen-on-v6 { none; };
      recursion no;
      dnssec-validation no;
      notify explicit;
      also-notify { ${local.secondaries}};
      allow-transfer { ${local.secondaries}};
    };
  EOT
}
apt "bind9" { recommends = false }
apt "bind9-dnsutils" { recommends = false }

file "zone" {
  path    = "/etc/bind/db.${var.zone}"
  content = <<-EOT
    $TTL 3600
    @ SOA ns hostmaster ${var.serial} 3600 600 604800 60
    @ NS ns
    ${join("\n", [for name, address in local.records : "${name} A ${address}"])}
  EOT
}
file "/etc/bind/named.conf.local" {
  content = "zone \"${var.zone}\" { type primary; file \"/etc/bind/db.${var.zone}\"; };\n"
}

service "named" {
  state     = "running"
  reload_on = ["/etc/bind"]
}

check "command" {
  for_each    = local.records
  description = "${each.key}.${var.zone} is ${each.value}"
  run         = ["sh", "-c", "dig +short @${var.address} ${each.key}.${var.zone} | grep -qxF ${each.value}"]
}
