# nginx with one site, on Debian and on Enterprise Linux. Only the package's kind differs.
name = "apt-or-dnf"

variable "port" {
  type    = number
  default = 8080
}

locals {
  uses_dnf = contains(concat([host.os.id], host.os.like), "rhel")
}

scroll "debian" {
  when = !local.uses_dnf

  apt "nginx" {}
}

scroll "enterprise-linux" {
  when = local.uses_dnf

  dnf "nginx" {}
}

scroll "site" {
  file "/etc/nginx/conf.d/hello.conf" {
    content = <<-END
      server {
          listen ${var.port};
          return 200 "Hello from ${host.os.id}\n";
      }
    END
    mode    = "0644"
  }

  service "nginx.service" {
    state     = "running"
    enabled   = true
    reload_on = ["/etc/nginx"]
  }

  check "http" { url = "http://127.0.0.1:${var.port}/" }
}
