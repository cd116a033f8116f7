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

scroll "firewall" {
  source = "./modules/firewall"
  tcp    = [22, 80, 443]
}

scroll "provider" {
  file "/etc/provider.conf" { content = "managed\n" }
}

scroll "orders" {
  source  = "./modules/postgresql"
  name    = "shop"
  private = true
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

scroll "notes" {
  source  = "./modules/compose"
  project = "notes"
  compose = file("compose.yaml")
}

scroll "samba" {
  dataset "samba" {
    paths = ["/srv/share", "/var/lib/samba"]
    stop  = ["smbd"]
  }
  apt "samba" { recommends = false }
  service "smbd" { state = "running" }
}

scroll "redis" {
  apt "redis-server" {}
  dataset "redis" {
    paths = ["/var/lib/redis"]
    stop  = ["redis-server"]
  }
  service "redis-server" { state = "running" }
}

