precondition {
  condition     = !contains(concat([host.os.id], host.os.like), "fedora")
  error_message = "The module pull needs Debian's packages, so it cannot run on ${host.os.id}. Use the kinds dnf, file and service."
}

locals {
  script   = "/usr/local/lib/golem-pull/pull.sh"
  keys     = [for key in var.keys : trimspace(key)]
  pgp_keys = [for key in local.keys : key if startswith(key, "-----")]
  ssh_keys = [for key in local.keys : "* ${key}" if !startswith(key, "-----")]
  flags    = concat(var.flags, var.identity == null ? [] : ["--identity", var.identity])

  settings = {
    repository = var.repository
    branch     = var.branch
    path       = var.path
    ssh_keys   = join("\n", local.ssh_keys)
    pgp_keys   = join("\n", local.pgp_keys)
  }

  settings_text = join("", concat(
    [for name, value in local.settings : "${name}='${replace(value, "'", "'\\''")}'\n"],
    ["set --"], [for flag in local.flags : " '${replace(flag, "'", "'\\''")}'"], ["\n"],
  ))

  packages = {
    git             = true
    ca-certificates = startswith(var.repository, "https:")
    openssh-client  = length(local.ssh_keys) > 0 || !can(regex("^(/|(https?|git|file):)", var.repository))
    gpg             = length(local.pgp_keys) > 0
  }
}

apt "tools" {
  for_each = toset([for name, is_needed in local.packages : name if is_needed])
  name     = each.key
}

file "script" {
  path    = local.script
  content = replace(file("pull.sh"), "\r\n", "\n")
  mode    = "0755"
}

file "/etc/default/golem-pull" {
  content = local.settings_text
  mode    = issensitive(local.settings_text) ? "0600" : null
}

# This is no process glyph: golem runs inside the unit, so a change of the unit must never stop it.
file "/etc/systemd/system/golem-pull.service" {
  content = <<-END
    [Unit]
    Description=Fetch the host's scroll, and apply it
    Wants=network-online.target
    After=network-online.target

    [Service]
    Type=oneshot
    User=root
    EnvironmentFile=-/etc/environment
    ExecStart=${host.test ? "/bin/true" : local.script} apply
    # The host is paused, or another run is at work.
    SuccessExitStatus=4
    CacheDirectory=golem-pull
    CacheDirectoryMode=0700
    KillMode=process
    OOMPolicy=continue
    TimeoutStopSec=infinity
    SendSIGKILL=no
  END
}

file "/etc/systemd/system/golem-pull.timer" {
  mode    = issensitive(var.schedule) ? "0600" : null
  content = <<-END
    [Timer]
    OnCalendar=${var.schedule}
    RandomizedDelaySec=5m

    [Install]
    WantedBy=timers.target
  END
}

service "golem-pull.timer" {
  state      = "running"
  enabled    = true
  restart_on = ["file:/etc/systemd/system/golem-pull.timer"]
}

# Settings with which the host could not pull again are rolled back.
check "command" {
  description = "the host can pull its scroll"

  when = !host.test
  run  = [local.script, "check"]
}
