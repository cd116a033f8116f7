name = "web"

variable "version" {
  type    = number
  default = 2
}

variable "healthy" {
  type    = bool
  default = true
}

variable "token" {
  default   = "open sesame"
  sensitive = true
}

scroll "files" {
  file "/etc/motd" {
    content = "managed by golem, version ${var.version}\n"
    protect = var.version < 3
  }
  file "/etc/issue" {
    source = "files/issue"
    owner  = "bob"
    mode   = "0604"
  }
  file "/etc/app/bytes" {
    content_base64 = base64encode("version ${var.version}\r\n")
  }
  file "/etc/app/token" {
    content = "${var.token} ${var.version}\n"
    mode    = "0400"
  }
  file "/var/lib/app/large" {
    content = join("", [for n in range(1000) : "${var.version} ${n} is another large text\n"])
  }
  file "/etc/app/large" {
    content = "no link any more\n"
  }
  file "/etc/app/led.conf" {
    content  = "through the link ${var.version}\n"
    follow   = true
    validate = ["grep", "-q", "link", "%s"]
  }
  file "/srv/odd/one" {
    content = "two names, version ${var.version}\n"
  }
  file "/etc/new/deep/conf" {
    content = "a file with parents, version ${var.version}\n"
    mode    = "0640"
    group   = "staff"
  }
  link "/etc/banner" {
    target = "issue-${var.version}"
  }
  link "/srv/app/release" {
    target = "releases/${var.version}"
  }
  directory "/srv/found" {
    mode = "0750"
  }
  directory "/srv/app/releases" {
    owner = "ada"
    group = "staff"
    mode  = "2770"
  }
  directory "/srv/app/only-first" {
    when = var.version == 1
  }
  link "/srv/app/turned" {
    when   = var.version == 1
    target = "nowhere"
  }
  file "turned" {
    when    = var.version > 1
    path    = "/srv/app/turned"
    content = "a file by now\n"
  }
  adopt {
    key = "file:/etc/motd"
  }
}

scroll "edits" {
  line "db" {
    path = "/etc/hosts"
    line = "10.0.0.5 db.internal"
  }
  line "old" {
    path   = "/etc/hosts"
    match  = "old\\.internal"
    ensure = "absent"
  }
  region "cluster" {
    path       = "/etc/hosts"
    name       = var.version == 1 ? "cluster" : "nodes"
    moved_from = var.version == 1 ? null : "region:/etc/hosts:cluster"
    content    = join("\n", [for n in range(var.version) : "10.0.1.${n} node${n}"])
  }
  line "root" {
    path  = "/etc/fstab"
    match = "\\s/\\s"
    line  = "UUID=0a  /     ext4  noatime,commit=${var.version}  0 1"
  }
  file "/etc/cron.d/app" {
    content   = ""
    overwrite = false
  }
  line "new" {
    path  = "/etc/cron.d/app"
    line  = "${var.version} * * * * root true"
    match = "root true"
  }
  line "in-a-declared-file" {
    path = "/etc/new/deep/conf"
    line = "a line on top"
  }
  entry "json" {
    path  = "/etc/app/daemon.json"
    key   = "log-opts.max-size"
    value = "${var.version}0m"
  }
  entry "json-member" {
    path   = "/etc/app/daemon.json"
    key    = "dns"
    member = "1.1.1.${var.version}"
    before = "8.8.8.8"
  }
  entry "yaml" {
    path  = "/etc/app/compose.yaml"
    key   = "services.web.image"
    value = "nginx:1.2${var.version}"
  }
  entry "toml" {
    path  = "/etc/app/app.toml"
    key   = "server.port"
    value = 8000 + var.version
  }
  entry "ini" {
    path  = "/etc/app/php.ini"
    key   = "PHP.memory_limit"
    value = "${var.version}G"
  }
  entry "env" {
    path   = "/etc/app/app.env"
    key    = "LANG"
    absent = true
  }
  entry "keyword" {
    path  = "/etc/ssh/sshd_config"
    key   = ["Match User git", "PermitTTY"]
    value = "no"
  }
  entry "one-of-several-sections" {
    path    = "/etc/app/wg0.conf"
    format  = "ini"
    dialect = "wireguard"
    key     = ["Peer", { PublicKey = "a=" }, "AllowedIPs"]
    value   = "10.0.${var.version}.2/32"
  }
  entry "a-section-of-its-own" {
    path    = "/etc/app/wg0.conf"
    format  = "ini"
    dialect = "wireguard"
    key     = ["Peer", { PublicKey = "c=" }, "AllowedIPs"]
    value   = "10.0.${var.version}.3/32"
  }
  entry "option" {
    path  = "/etc/app/my.cnf"
    key   = ["mysqld", "skip-name-resolve"]
    value = null
  }
  entry "quoted" {
    path  = "/etc/app/my.cnf"
    key   = ["client", "password"]
    value = "pass#${var.version}"
  }
  entry "word" {
    path = "/etc/app/grub.env"
    key  = "GRUB_CMDLINE_LINUX"
    word = "console=tty${var.version}"
  }
  entry "secret" {
    path  = "/etc/app/new.json"
    key   = "auth.token"
    value = sensitive("${var.token} ${var.version}")
  }
}

scroll "release" {
  archive "/opt/tool" {
    source  = "files/tool-${min(var.version, 2)}.tar"
    strip   = 1
    exclude = ["doc"]
    group   = "staff"
  }
}

scroll "grants" {
  access "/srv/found" {
    user      = "bob"
    perms     = var.version == 1 ? "rX" : "rwX"
    recursive = true
  }
  access "staff" {
    path    = "/srv/found/deep"
    group   = "staff"
    perms   = "rx"
    default = true
  }
}

scroll "site" {
  for_each = { a = 8080, b = 8081 }
  source   = "./modules/site"
  site     = each.key
  port     = each.value + var.version
}

scroll "fails" {
  policy {
    retry {
      max_attempts = 1
    }
  }
  file "/etc/fails" {
    content = "version ${var.version}\n"
  }
  check "command" {
    run = [var.healthy ? "true" : "false"]
  }
}

scroll "stays" {
  policy {
    on_exhaust = "keep"
    retry {
      max_attempts = 1
    }
  }
  file "/etc/stays" {
    content      = "version ${var.version}\n"
    on_undeclare = var.version < 3 ? "leave" : "give-back"
  }
  check "command" {
    run = [var.healthy ? "true" : "false"]
  }
}
