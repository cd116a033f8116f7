precondition {
  condition     = !contains(concat([host.os.id], host.os.like), "fedora")
  error_message = "The module restic needs Debian's packages, so it cannot run on ${host.os.id}. Use the kinds dnf, file and service."
}

# This secret shows whether a run was planned with the key that the data was written with.
data "secret" "restic-fingerprint" {}

# This text says which data the host waits for. Once the host has its data, it begins with "keeps".
data "command" "restore" {
  run = ["sh", "-c", <<-END
    test -e $0/series || echo this host is new to the repository
    set -- $0/pending/*/description
    if test -e $1; then sort -u $@
    elif test -e $0/restored && ! test -e $0/succeeded; then echo keeps the data of snapshot $(cut -d' ' -f5 $0/restored)
    elif test -e $0/series; then echo keeps its data
    fi
  END
  , "/var/lib/golem-restic"]
  default = ""
}

locals {
  # golem test gets a new repository in its container.
  repository = host.test ? "/var/backups/golem-test" : var.repository
  restore    = host.test || var.restore == null ? "" : var.restore
  read_only  = !host.test && var.read_only

  program      = "/usr/local/sbin/golem-restic"
  golem_dir    = "/usr/local/lib/golem-restic"
  has_password = nonsensitive(var.password != null)
  paths        = distinct([for path in var.paths : trimsuffix(path, "/")])
  backend      = nonsensitive(sensitive(try(regex("^([a-z0-9]+):", local.repository)[0], "local")))

  access = {
    repository  = "${local.repository}\n"
    password    = var.password
    env         = join("", [for name, value in var.env : "export ${name}='${replace(value, "'", "'\\''")}'\n" if !host.test])
    ssh_key     = try("${trimspace(replace(var.ssh_key, "\r", ""))}\n", "\n")
    known_hosts = try("${trimspace(replace(var.known_hosts, "\r", ""))}\n", "\n")
  }

  # golem shows no message of a command that gets a secret. These hashes give nothing away, since the random secret is part of both.
  fingerprint = nonsensitive(substr(sha256(data.secret.restic-fingerprint.value), 0, 16))
  access_hash = nonsensitive(substr(sha256(jsonencode([data.secret.restic-fingerprint.value, local.access])), 0, 16))

  keep = try({ last = var.keep_snapshots + 0 }, merge(var.keep_snapshots, {}))
  settings = {
    key_file   = [host.key_file]
    schedule   = compact([var.schedule])
    stop_limit = compact([var.stop_limit])
    directory  = local.backend == "local" ? [trimprefix(local.repository, "local:")] : []
    ignore     = [for name in var.ignore : trimsuffix(name, "/")]
    exclude    = var.exclude
    keep       = [for rule, amount in local.keep : "--keep-${rule}=${amount}"]
  }

  # restore counts once on each host. Whoever gives it again must learn that nothing is restored.
  has_data  = data.command.restore.stdout == "" || startswith(data.command.restore.stdout, "keeps")
  is_moot   = startswith(data.command.restore.stdout, "keeps") && !contains(["", "none"], local.restore)
  moot_text = "restore nothing: this host ${trimspace(data.command.restore.stdout)}. To replace it, run: golem restic restore ${local.restore} --all"

  # The first run of a rebuild only fetches the key for secrets. The plan of the second shows the data.
  fetches_key = startswith(data.command.restore.stdout, "this host is new") && !contains(["", "none"], local.restore)

  # The modules with data always wait for this one. While other data may still come, so does each leaf that runs a program.
  is_filling = startswith(data.command.restore.stdout, "snapshot")
  may_fill   = !local.has_data && (local.restore != "" || length(local.paths) > 0)
  needed_by  = concat(["file:/etc/golem-restic.d/*", "compose:*", "database:*"], local.is_filling || local.may_fill ? ["command:*", "container:*", "process:*", "service:*"] : [])
}

claims = ["restic"]

scroll "repository" {
  needs = local.has_data ? [] : ["mount:*"] # the repository or the data may have a disk of its own

  apt "tools" {
    for_each = toset(concat(["restic"], lookup({ local = [], sftp = ["openssh-client"] }, local.backend, ["ca-certificates"])))
    name     = each.key
  }

  # The timer needs a golem that lasts. /proc/self/exe is the golem that applies this scroll.
  command "golem" {
    description = "copy golem to ${local.golem_dir}, for the backups"

    when   = local.has_password
    name   = "restic-golem"
    global = true
    run    = ["/proc/self/exe", "restic", "install"]
    unless = ["/proc/self/exe", "restic", "is-installed"]
    undo   = ["sh", "-c", "rm -f $0/golem $0/version $0/.golem-* $0/.new-* && if test -d $0; then rmdir --ignore-fail-on-non-empty $0; fi", local.golem_dir]
  }

  file "program" {
    when    = local.has_password
    path    = local.program
    content = "#!/bin/sh\n# Managed by golem.\nexec ${local.golem_dir}/golem restic \"$@\"\n"
    mode    = "0755"
    diff    = "brief"
  }

  file "access" {
    for_each  = toset(keys(local.access))
    when      = local.has_password && nonsensitive(sensitive(local.access[each.key] != "\n"))
    path      = "/etc/golem-restic/${each.key}"
    content   = local.access[each.key]
    mode      = "0600"
    sensitive = each.key == "repository" && local.backend == "rest" # its URL may have a password
  }

  file "settings" {
    when    = local.has_password
    path    = "/etc/golem-restic/settings"
    mode    = "0600"
    diff    = "brief"
    content = join("", [for name, words in local.settings : format(contains(["ignore", "exclude", "keep"], name) ? "%s=(%s)\n" : "%s=%s\n", name, join(" ", [for word in words : "'${replace(word, "'", "'\\''")}'"]))])
  }

  # Settings that do not open the repository are rolled back. A trigger would fail again in that rollback while the repository is away.
  command "open" {
    description = "open the backup's repository"

    when      = local.has_password
    name      = "restic-open"
    global    = true
    run       = [local.program, "open"]
    undo      = [local.program, "close"]
    env       = { RESTORE = local.restore, READ_ONLY = local.read_only, SETTINGS = local.access_hash }
    on_change = "rerun"
    retry     = false
  }

  check "command" {
    description = "the backup has a password"

    when    = !local.has_password
    run     = ["sh", "-c", "echo No backup is made: the module restic needs a password. >&2; false"]
    monitor = true
  }
}

scroll "restore" {
  when      = local.has_password
  needs     = ["repository"]
  needed_by = local.needed_by

  policy { on_exhaust = "keep" } # the next apply goes on with a restore

  command "join" {
    description = local.fetches_key ? "fetch the key for secrets and the accounts of the snapshot \"${local.restore}\"" : local.is_moot ? local.moot_text : "join the backup's repository"

    name      = "restic-join"
    global    = true
    run       = [local.program, "join"]
    unless    = [local.program, "has-joined"]
    undo      = ["true"]
    env       = { RESTORE = local.restore, TAKE_OVER = var.take_over, READ_ONLY = local.read_only, FINGERPRINT = local.fingerprint, FETCHES_KEY = local.fetches_key }
    on_change = "rerun"
    retry     = false
  }

  dataset "paths" {
    when  = length(local.paths) > 0 && !local.fetches_key
    paths = local.paths
  }

  # A new repository, schedule or role makes a backup due. The hash then changes this check, so the run does not count as harmful.
  check "command" {
    description = "all data has a fresh, whole backup"

    when    = !local.fetches_key
    run     = [local.program, "check", substr(sha256(jsonencode([local.access_hash, var.schedule, local.read_only])), 0, 6)]
    monitor = true
  }
}

# This leaf stays where the block is written, so that it follows the database servers above.
scroll "rest" {
  when  = local.has_password && !local.fetches_key
  needs = ["restore"]

  policy { on_exhaust = "keep" }

  # This name stands for all data without a step of its own, like a database that was created by hand.
  dataset "undeclared" {}
}

scroll "schedule" {
  when  = local.has_password && !local.fetches_key && !local.read_only && var.schedule != null
  needs = ["restore"]

  process "golem-restic" {
    command  = [local.program, "run"]
    user     = "root" # sets HOME, for ssh and for a login in /root/.my.cnf
    schedule = var.schedule
    after    = ["network-online.target", "remote-fs.target", "postgresql", "mariadb", "docker"]
    settings = merge(
      { Wants = "network-online.target", Nice = "10", ExecStopPost = "${local.program} start-stopped" },
      { EnvironmentFile = "-/etc/environment" }, # for the host's proxy
      var.verify ? { ExecStartPost = "-${local.program} verify-if-due", OOMPolicy = "continue" } : {},
    )
  }
}
