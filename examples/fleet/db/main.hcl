name = "db"

policy { on_worse = "rollback" }

variable "db_password" {
  type      = string
  sensitive = true
}

locals {
  version = { bullseye = "13", bookworm = "15", trixie = "17" }[host.os.codename]
  conf    = "/etc/postgresql/${local.version}/main"
  clients = { for name, h in hosts : name => h.vars.ip if contains(h.groups, "web") }
}

scroll "base" {
  source = "../modules/base"
}

scroll "postgresql" {
  apt "postgresql" {}

  file "listen" {
    path    = "${local.conf}/conf.d/50-listen.conf"
    content = "listen_addresses = 'localhost, ${hosts[host.name].vars.ip}'\n"
  }

  # A web server that joins the inventory may connect after the next apply.
  line "client" {
    for_each = local.clients
    path     = "${local.conf}/pg_hba.conf"
    line     = "host shop shop ${each.value}/32 scram-sha-256"
  }

  service "postgresql.service" {
    state      = "running"
    enabled    = true
    restart_on = ["file:${local.conf}/conf.d/*"]
    reload_on  = ["line:${local.conf}/pg_hba.conf:**"]
  }

  database_user "shop" {
    password = var.db_password
  }

  database "shop" {
    owner = "shop"
  }
}
