# A vendor's agent on Enterprise Linux 8, 9 or 10. The glyphs that change dnf's choice stand above the package.
name = "enterprise-linux"

variable "mirror" {
  description = "The vendor's server. It has a repository for each major version, like el9."
  type        = string
  default     = "https://rpm.example.com"
}

variable "port" {
  type    = number
  default = 8080
}

locals {
  major = tonumber(split(".", host.os.version_id)[0])

  # Version 10 has Node.js 22, and no module streams.
  nodejs = local.major < 10 ? 20 : 22
}

scroll "repository" {
  file "key" {
    path   = "/etc/pki/rpm-gpg/RPM-GPG-KEY-vendor-${local.major}"
    source = "RPM-GPG-KEY-vendor"
    mode   = "0644"
  }

  # dnf expands $releasever, and golem ${…}.
  file "/etc/yum.repos.d/vendor.repo" {
    content = <<-END
      [vendor]
      name=Vendor's packages for Enterprise Linux $releasever
      baseurl=${var.mirror}/el$releasever
      gpgcheck=1
      gpgkey=file:///etc/pki/rpm-gpg/RPM-GPG-KEY-vendor-$releasever
    END
    mode    = "0644"
  }
}

# The agent needs Node.js 20 or later.
scroll "stream" {
  when = local.major < 10

  # The undo enables the earlier stream again, if there was one.
  command "nodejs" {
    found  = "grep -s ^stream= /etc/dnf/modules.d/nodejs.module | cut -d= -f2"
    run    = "dnf -y module enable nodejs:${local.nodejs}"
    unless = "grep -qsx stream=${local.nodejs} /etc/dnf/modules.d/nodejs.module"
    undo   = "dnf -y module reset nodejs && { test -z %s || dnf -y module enable nodejs:%s; }"
  }
}

# The lock also holds for dnf upgrade by hand. Patches of version 1 still come.
scroll "lock" {
  dnf "python3-dnf-plugin-versionlock" {}

  line "agent-stays-at-1" {
    path = "/etc/dnf/plugins/versionlock.list"
    line = "vendor-agent-0:1.*"
  }
}

scroll "agent" {
  needs = ["repository", "stream", "lock"]

  # A stream changes no installed package, so this version makes Node.js follow it.
  dnf "nodejs" { version = "${local.nodejs}*" }

  dnf "vendor-agent" {}

  file "/etc/vendor-agent/agent.conf" {
    content = "PORT=${var.port}\n"
    mode    = "0644"
  }

  service "vendor-agent.service" {
    state      = "running"
    enabled    = true
    restart_on = ["/etc/vendor-agent", "dnf:vendor-agent", "dnf:nodejs"]
  }

  check "http" { url = "http://127.0.0.1:${var.port}/" }
}
