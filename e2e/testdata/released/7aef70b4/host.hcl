name = "web"

variable "version" {
  type    = number
  default = 2
}

policy {
  stays_up = "200ms"
}

data "secret" "token" {
  length  = 16
  format  = "hex"
  version = var.version
  id      = "web-token"
}

scroll "name" {
  hostname "web" { name = "web${var.version}" }
}

scroll "people" {
  group "web" {}
  group "worker" {
    gid    = 880
    system = true
  }
  user "worker" {
    uid       = 880
    system    = true
    group     = "worker"
    home      = "/srv/worker"
    groups    = ["web"]
    exclusive = true
    locked    = true
    expires   = "209${var.version}-12-31"
  }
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
  file "/srv/app/token" {
    content = data.secret.token.value
    mode    = "0600"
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

scroll "scripts" {
  apt "scripted" {
    version         = "${var.version}.0"
    allow_downgrade = true
  }
  apt "store" { purge = true }
}

scroll "choices" {
  apt "current" { version = "latest" }
  apt "successor" { allow_removal = true }
  apt "old-*" { ensure = "absent" }
  apt "own" { source = "own_1.0_all.deb" }
}

scroll "sharing" {
  apt "daemon" {}
  apt "lean" { recommends = false }
  group "web" {}
  user "deploy" { groups = [var.version == 1 ? "worker" : "users"] }
  file "/srv/app/more" { content = "version ${var.version}\n" }
  service "daemon.service" { restart_on = ["file:/srv/app/more"] }
}

scroll "own-units" {
  user "eve" { linger = true }
  user "sam" { linger = true }
  file "/home/eve/.config/systemd/user/sync.service" {
    content = "[Service]\nExecStart=/bin/sleep ${var.version}d\nExecReload=/bin/true\n[Install]\nWantedBy=default.target\n"
    owner   = "eve"
  }
  file "/home/eve/sync.conf" { content = "version ${var.version}\n" }
  service "sync" {
    unit      = "sync.service"
    user      = "eve"
    state     = "running"
    enabled   = true
    reload_on = ["file:/home/eve/sync.conf"]
  }
}

scroll "processes" {
  process "nap" {
    user    = "deploy"
    command = ["/bin/sleep", "infinity"]
    bundle  = { "note.txt" = "version ${var.version}\n" }
    env     = { TOKEN = sensitive("open sesame") }
  }
  process "worker" {
    command  = ["/bin/sleep", "${var.version}d"]
    dir      = "/srv/found"
    after    = ["daemon"]
    requires = ["found"]
    restart  = "always"
    limits   = { tasks = 10 + var.version }
    settings = { Nice = "5" }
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
  command "count" {
    run       = ["sh", "-c", "echo ${var.version} >>count"]
    undo      = ["rm", "-f", "count"]
    dir       = "/srv/app"
    on_change = "rerun"
    unless    = ["grep", "-qsx", "${var.version}", "count"]
    timeout   = "5m"
  }
  command "input" {
    run   = ["tee", "/etc/input"]
    undo  = ["rm", "-f", "/etc/input"]
    stdin = "version ${var.version}, with the key in ${host.key_file}\n"

    on_change = "replace"
  }
}

scroll "containers" {
  network "lan" {
    subnet = "10.77.0.0/24"
  }
  network "inner" {
    engine   = "podman"
    driver   = "bridge"
    subnet   = "10.78.0.0/24"
    gateway  = "10.78.0.254"
    internal = true
    labels   = { tier = "inner" }
  }
  container "web" {
    image    = "localhost/pod:1"
    command  = ["serve", "80", "version ${var.version}"]
    networks = ["lan"]
    engine   = "podman"
    adopt    = true
    ports    = ["127.0.0.1:8080:80"]
    restart  = "on-failure"
    labels   = { tier = "web" }
    mounts   = [{ source = "/srv/found", target = "/data", read_only = true }]
  }
}

scroll "project" {
  compose "shop" {
    source          = "shop"
    dir             = "/opt/shop"
    env             = { WORD = "version-${var.version}" }
    files           = ["compose.yaml"]
    profiles        = ["web"]
    log_size        = "1m"
    restart_on      = ["file:/srv/app/conf"]
    stop_for_backup = true
  }
}

scroll "settings" {
  sysctl "net.ipv4.ip_default_ttl" { value = 60 + var.version }
  locale "en_NZ.UTF-8" { default = var.version > 1 }
  debconf "found/question" {
    type  = "string"
    value = "answer ${var.version}"
  }
  debconf "other" {
    question = "shared/other"
    package  = "found"
    type     = "string"
    value    = "other"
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

scroll "captured-more" {
  command "live" {
    run     = ["sh", "-ec", "mkdir -p /opt/live; echo ${var.version} >/opt/live/version"]
    capture = "live"
  }
  command "unit" {
    run     = ["sh", "-ec", "printf '[Service]\\nExecStart=/bin/sleep infinity\\n' >/etc/systemd/system/vendor.service; systemctl daemon-reload; systemctl start vendor"]
    capture = true
    units   = true
  }
  command "rerun" {
    run       = ["sh", "-c", "echo ${var.version} >>/opt/rerun"]
    capture   = ["/opt"]
    on_change = "rerun"
  }
  file "/etc/table" { content = "version ${var.version}\n" }
  command "table" {
    run          = ["cp", "/etc/table", "/etc/table.db"]
    triggered_by = ["file:/etc/table"]
    onlyif       = ["sh", "-c", "! cmp -s /etc/table /etc/table.db"]
    capture      = true
  }
  command "reach" {
    run     = ["touch", "/etc/reached"]
    reach   = ["/run/dbus"]
    capture = true
  }
}

scroll "short-forms" {
  apt "listed" { name = ["listed-a", "listed-b"] }
  process "shell-line" { command = "exec sleep ${var.version}d" }
  line "/etc/found.short" { line = "version ${var.version}" }
  command "shell-line" {
    run    = "echo ${var.version} >/etc/shell-line"
    undo   = "rm -f /etc/shell-line"
    unless = "grep -qsx ${var.version} /etc/shell-line"

    on_change = "replace"
  }
}

scroll "data" {
  dataset "mail" { paths = ["/var/vmail-${var.version}"] }
}

scroll "databases" {
  database_user "found" {
    password = "password-${var.version}"
    grants   = { found = var.version == 1 ? "read" : "write" }
  }
  database_user "made" {}
  database "found" {
    owner      = "found"
    extensions = ["citext"]
  }
  database "made" { owner = var.version == 1 ? "found" : "made" }
  database_user "admin" {
    engine = "postgresql"
    port   = 5432
    grants = { purged = "all" }
  }
  database "purged" {
    engine    = "postgresql"
    port      = 5432
    encoding  = "UTF8"
    collation = "C"
    purge     = true
  }
}
