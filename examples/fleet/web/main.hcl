name = "web"

policy { on_worse = "rollback" }

variable "release" {
  type    = string
  default = "1.0"
}

variable "db_password" {
  type      = string
  sensitive = true
}

scroll "base" {
  source = "../modules/base"
}

scroll "settings" {
  file "/etc/shop/database.env" {
    content = "DATABASE_URL=postgresql://shop:${urlencode(var.db_password)}@db1.internal/shop\n"
  }
}

scroll "site" {
  source  = "../modules/site"
  release = var.release
}
