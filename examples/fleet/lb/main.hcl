name = "lb"

policy { on_worse = "rollback" }

locals {
  domain  = "shop.example"
  servers = [for name, h in hosts : "server ${name} ${h.vars.ip}:8080 check" if contains(h.groups, "web")]
}

scroll "base" {
  source = "../modules/base"
}

data "scroll" "jump" {}

scroll "web-port" {
  source = "../modules/open-port"
  name   = "web"
  tcp    = [80]
}

scroll "stats-port" {
  source = "../modules/open-port"
  name   = "stats"
  tcp    = [8404]
  from   = data.scroll.jump.outputs.admin_networks
}

scroll "haproxy" {
  apt "haproxy" {
    purge = true
  }

  # balancer.sh talks to haproxy through it.
  apt "socat" {}

  # A web server that joins the inventory gets requests after the next apply.
  file "/etc/haproxy/haproxy.cfg" {
    content  = <<-END
      global
        user haproxy
        group haproxy
        stats socket /run/haproxy/admin.sock mode 600 level admin

      defaults
        mode http
        timeout connect 5s
        timeout client 30s
        timeout server 30s
        timeout check 5s
        option redispatch 1

      listen stats
        bind :8404
        stats uri /

      listen web
        bind :80
        option forwardfor
        option httpchk
        http-check send meth GET uri / ver HTTP/1.1 hdr Host ${local.domain}
        default-server downinter 500ms fastinter 500ms
        ${join("\n  ", local.servers)}
    END
    validate = ["haproxy", "-c", "-f", "%s"]
  }

  service "haproxy.service" {
    state     = "running"
    enabled   = true
    reload_on = ["/etc/haproxy/haproxy.cfg"]
  }

  check "tcp" {
    address = "127.0.0.1:80"
  }

  # This is a visitor's request. golem test boots the balancer alone, so no web server would answer there.
  check "http" {
    when     = !host.test
    url      = "http://${local.domain}/"
    resolve  = "127.0.0.1"
    contains = "Shop"
  }
}
