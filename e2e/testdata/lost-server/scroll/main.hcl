name = "server"

policy { stays_up = "0s" }

data "secret" "rows" {}

scroll "admins" {
  source = "./modules/admins"
  admins = { ops = [trimspace(file("ops.pub"))] }
}

scroll "sshd" {
  source     = "./modules/sshd"
  root_login = false
}

scroll "provider" {
  file "/etc/provider.conf" { content = "managed\n" }
}

scroll "orders" {
  source = "./modules/postgresql"
  name   = "shop"
}

scroll "posts" {
  source = "./modules/mariadb"
  name   = "blog"
}

scroll "app" {
  source     = "./modules/app"
  name       = "shop"
  repository = "git://store.example/app"
  packages   = ["python3-cryptography", "python3-psycopg2", "python3-pymysql"]
  command    = ["python3", "shop.py", "serve"]
  migrate    = [["python3", "shop.py", "migrate"]]
  workers    = { mail = ["python3", "shop.py", "mail"] }
  jobs       = { report = { schedule = "2199-01-01", command = ["true"] } }
  env        = { DATABASE_URL = scroll.orders.url, BLOG_PASSWORD = scroll.posts.password, ROW_KEY = data.secret.rows.value }
  uploads    = "/media/"
  port       = 8000
  health     = "/"
}

scroll "certificate" {
  source  = "./modules/certificate"
  domains = ["${host.name}.example"]
  acme    = "https://store.example:14000/dir"
}

scroll "site" {
  source      = "./modules/site"
  domains     = ["${host.name}.example"]
  app         = scroll.app.site
  certificate = scroll.certificate.files
}

