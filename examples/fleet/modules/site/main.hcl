# nginx with one page. A release that does not answer fails the check, and is rolled back.
variable "release" {
  type = string
}

policy {
  retry {
    max_attempts = 3
  }
}

apt "nginx-light" {
  purge = true
}

file "/srv/www/shop/index.html" {
  content = "<h1>Shop ${var.release}</h1>\n"
}

file "/etc/nginx/conf.d/shop.conf" {
  content = <<-END
    server {
      listen 8080;
      server_name shop.example;
      root /srv/www/shop;
    }
  END
}

service "nginx.service" {
  state     = "running"
  enabled   = true
  reload_on = ["/etc/nginx"]
}

check "http" {
  url      = "http://shop.example:8080/"
  resolve  = "127.0.0.1"
  contains = "Shop ${var.release}"
}
