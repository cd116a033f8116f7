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
