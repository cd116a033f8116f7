name = "web"

variable "version" {
  type    = number
  default = 2
}

scroll "name" {
  hostname "web" { name = "web${var.version}" }
}

scroll "people" {
  group "web" {}
  user "deploy" {
    comment         = "Deploys ${var.version}"
    groups          = ["web"]
    authorized_keys = ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJx0vXq0n5q8bQnX3eYt5g6rVh8b0Yd2n9u3kQw1cM7p deploy@desk"]
  }
  user "ada" {
    comment = "No longer only found"
    shell   = "/bin/bash"
    groups  = ["web"]
  }
}

scroll "files" {
  directory "/srv/app" {
    owner = "deploy"
    group = "web"
    mode  = "0750"
  }
  file "/srv/app/conf" {
    owner   = "deploy"
    content = "version ${var.version}\n"
  }
  link "/etc/app" {
    target = "/srv/app/conf"
  }
  line "db" {
    path = "/etc/hosts"
    line = "10.0.0.5 db.internal"
  }
}

scroll "packages" {
  apt "daemon" {}
  apt "found" {
    hold = var.version > 1
  }
  service "daemon.service" {
    state      = "running"
    restart_on = ["file:/srv/app/conf"]
  }
  service "found.service" {
    enabled = false
  }
  service "nftables.service" {
    masked = var.version > 1
  }
}

scroll "processes" {
  process "nap" {
    user    = "deploy"
    command = ["/bin/sleep", "infinity"]
    bundle  = { "note.txt" = "version ${var.version}\n" }
    env     = { TOKEN = sensitive("open sesame") }
  }
  process "tick" {
    command  = ["/bin/true"]
    schedule = "*-*-* 04:0${var.version}:00"
  }
}

scroll "release" {
  archive "/opt/tool" {
    source = "tool.tar.gz"
    strip  = 1
    group  = "web"
  }
  access "/srv/found" {
    user      = "deploy"
    perms     = var.version == 1 ? "rX" : "rwX"
    recursive = true
  }
}

scroll "commands" {
  command "mark" {
    run     = ["touch", "/etc/mark-${var.version}"]
    undo    = ["rm", "-f", "/etc/mark-${var.version}"]
    creates = "/etc/mark-${var.version}"
  }
}

scroll "containers" {
  network "lan" {
    subnet = "10.77.0.0/24"
  }
  container "web" {
    image    = "localhost/pod:1"
    command  = ["serve", "80", "version ${var.version}"]
    networks = ["lan"]
    mounts   = [{ source = "/srv/found", target = "/data", read_only = true }]
  }
}

scroll "settings" {
  sysctl "net.ipv4.ip_default_ttl" { value = 60 + var.version }
  locale "en_NZ.UTF-8" { default = var.version > 1 }
  debconf "found/question" {
    type  = "string"
    value = "answer ${var.version}"
  }
  mount "/data" {
    source  = "tmpfs"
    type    = "tmpfs"
    options = "size=${var.version}m"
  }
  fstab "/later" {
    source  = "tmpfs"
    type    = "tmpfs"
    options = "noauto,size=${var.version}m"
  }
}

scroll "sources" {
  repository "local" {
    url     = "file:/srv/repo/more"
    suites  = ["./"]
    options = var.version == 1 ? { Trusted = "yes" } : { Trusted = "yes", Languages = "none" }
  }
  git "/srv/checkout" {
    source  = "/srv/repo/app.git"
    version = "v${var.version}"
  }
}

scroll "edits" {
  entry "port" {
    path  = "/etc/found.json"
    key   = "server.port"
    value = 8000 + var.version
  }
  region "peers" {
    path    = "/etc/hosts"
    content = "10.0.0.6 web.internal\n10.0.1.${var.version} log.internal"
  }
}

scroll "captured" {
  command "vendor" {
    run     = ["sh", "-ec", "useradd --system --user-group acme; install -d -o acme /var/lib/acme; ln -s /var/lib/acme /opt/acme; echo acme >>/etc/found.list; rm /etc/found.old"]
    capture = true
  }
  command "installer" {
    run     = ["sh", "-c", "echo ${var.version} >/etc/found.conf; mkdir -p /opt/made; echo made >/opt/made/file-${var.version}"]
    capture = true
  }
}
