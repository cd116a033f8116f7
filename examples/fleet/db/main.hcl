name = "db"

policy { on_worse = "rollback" }

variable "db_password" {
  type      = string
  sensitive = true
}

scroll "base" {
  source = "../modules/base"
}

scroll "postgresql" {
  source         = "../modules/postgresql"
  name           = "shop"
  given_password = var.db_password

  # A web server that joins the inventory may connect after the next apply.
  clients = [for h in hosts : h.vars.ip if contains(h.groups, "web")]
}
