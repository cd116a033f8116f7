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
