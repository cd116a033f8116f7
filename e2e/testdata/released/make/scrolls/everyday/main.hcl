name = "everyday"

variable "version" {
  type    = number
  default = 2
}

data "file" "host" { path = "/etc/hostname" }

scroll "values" {
  file "/etc/app/host" { content = "${data.file.host.content} ${var.version}\n" }
}

scroll "parts" {
  needs = ["values"]
  file "/etc/app/php.ini" { mode = "0640" }
  file "/opt/tool/bin/tool" { owner = "ada" }
}

scroll "places" {
  entry "redis" {
    path    = "/etc/app/redis.conf"
    format  = "keyword"
    dialect = "redis"
    key     = "maxmemory"
    value   = "${var.version}00mb"
  }
  entry "second-document" {
    path     = "/etc/app/stream.yaml"
    document = 1
    key      = "hosts"
    member   = "web${var.version}"
    after    = "one"
  }
  entry "prefixed" {
    path   = "/etc/app/grub.env"
    key    = "GRUB_CMDLINE_LINUX"
    word   = "spl${var.version}"
    prefix = "spl"
  }
  entry "separated" {
    path      = "/etc/app/words.env"
    key       = "MODULES"
    word      = "m${var.version}"
    separator = ","
  }
  line "last" {
    path    = "/etc/app/levels"
    match   = "^level "
    line    = "level 1${var.version}"
    on_many = "last"
  }
  line "placed" {
    path  = "/etc/app/levels"
    line  = "first"
    after = "^.main.$"
  }
  region "marked" {
    path         = "/etc/app/levels"
    content      = "version ${var.version}"
    marker_begin = "; begin"
    marker_end   = "; end"
    indent       = 2
    after        = "^.other.$"
  }
}

scroll "sums" {
  file "/etc/app/summed" {
    source = "main.hcl"
    sha256 = filesha256("main.hcl")
  }
  archive "/opt/part" {
    source  = "part.tar"
    sha256  = filesha256("part.tar")
    include = ["app/*.env"]
  }
}

scroll "seeds" {
  file "/etc/app/seed" {
    content   = "version ${var.version}\n"
    overwrite = false
  }
  file "/etc/app/app.env" {
    content   = "never written\n"
    mode      = "064${var.version == 2 ? 0 : 4}"
    overwrite = false
  }
}

scroll "sharing" {
  for_each = toset(slice(["a", "b", "c"], var.version - 1, min(var.version + 1, 3)))
  directory "/var/lib/app" {
    owner     = each.key == "b" ? "ada" : null
    group     = each.key == "b" ? null : "staff"
    file_mode = each.key == "b" ? "0640" : null
    recursive = each.key == "b" ? true : null
  }
  file "/etc/app/shared" { content = "version ${var.version}\n" }
}

scroll "absent" {
  file "/etc/issue" { ensure = "absent" }
  link "/etc/banner" { ensure = "absent" }
  directory "/srv/found" {
    ensure = "absent"
    purge  = true
  }
}

scroll "kernel" {
  kernel_module "br_netfilter" {}
  sysctl "vm.swappiness" { value = 10 + var.version }
  swap "/swapfile" {
    size    = "4M"
    options = "pri=${var.version}"
  }
  mount "/data" {
    source  = "tmpfs"
    type    = "tmpfs"
    options = "size=${var.version}m"
  }
}
