variable "repository" {
  description = "Where the snapshots go: \"/mnt/backup/shop\", \"sftp:USER@HOST:PATH\", or \"s3:https://HOST/BUCKET\". Each server needs its own."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("^(/|local:/|sftp:(//)?[^-\\s,\"'][^\\s,\"']*[:/]|(s3|b2|azure|gs|swift|rest|rclone):)[^\\n\\r]+$", var.repository))
    error_message = "Write an absolute path, \"sftp:USER@HOST:PATH\", \"sftp://USER@HOST:PORT//PATH\" or \"s3:https://HOST/BUCKET\"."
  }
}

variable "password" {
  description = "Encrypts the repository. Keep it in an encrypted variable: a generated secret is lost with the host. Without it, no backup is made."
  type        = string
  default     = null
  sensitive   = true

  validation {
    condition     = try(trimspace(var.password) != "", contains(["", "none"], local.restore))
    error_message = "Write the repository's password."
  }
}

variable "env" {
  description = "restic's environment, like AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY."
  type        = map(string)
  default     = {}
  nullable    = false
  sensitive   = true

  validation {
    condition     = alltrue([for name, value in var.env : can(regex("^[A-Za-z_][A-Za-z0-9_]*$", name)) && value != null])
    error_message = "Each name has letters, digits and _, and each value is a text."
  }
}

variable "ssh_key" {
  description = "The text of a private key for sftp, without a passphrase. By default, root's own keys."
  type        = string
  default     = null
  sensitive   = true

  validation {
    condition     = try(var.ssh_key == "" || strcontains(var.ssh_key, "PRIVATE KEY-----"), true)
    error_message = "Write the text of the private key, not its path or its public key."
  }
}

variable "known_hosts" {
  description = "The sftp server's lines from ssh-keyscan. By default, the host trusts the key that it sees first."
  type        = string
  default     = null
}

variable "paths" {
  description = "More directories and files to back up. The modules that come with golem name their own data."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for path in var.paths : can(regex("^(/[^/*[:cntrl:]]+)+/?$", path)) && !can(regex("/\\.\\.?(/|$)", path))])
    error_message = "Write absolute paths like \"/srv/wiki\", without patterns, \"..\", tabs or line breaks. The names below them may have any characters."
  }

  validation {
    condition     = !anytrue([for path in var.paths : can(regex("^/(etc|usr|var|var/lib|s?bin|lib|(boot|dev|proc|run|sys|var/lib/(dpkg|golem|golem-restic))(/.*)?)/?$", path))])
    error_message = "A restore of the system's own directories would break a new host. Name the data in them, like \"/etc/wireguard\"."
  }

  validation {
    condition     = !anytrue([for path in var.paths : can(regex("^/var/lib/(mysql|postgresql)/?$", path))])
    error_message = "A copy of a database server's directory would not work. Remove it: each backup has a dump of every database."
  }

  validation {
    condition     = !anytrue([for pair in setproduct(local.paths, local.paths) : startswith(pair[0], "${pair[1]}/")])
    error_message = "One of the paths lies in another. Name only the outer one."
  }
}

variable "exclude" {
  description = "restic's patterns for files that no backup has, like \"/srv/wiki/cache\" or \"*.tmp\"."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for pattern in var.exclude : can(regex("^([^\\[\\\\[:cntrl:]]|\\\\.|\\[[^]/]+\\])+$", pattern)) && can(regex("[^*/!]", pattern))])
    error_message = "Write patterns like \"/srv/wiki/cache\", \"*.tmp\" or \"**/tmp/*\", which leave some files in."
  }
}

variable "ignore" {
  description = "Data that needs no backup, as golem status names it: \"/srv/cache\", \"database:scratch\". This leaves out only a database that no scroll declares."
  type        = list(string)
  default     = []
  nullable    = false
}

variable "schedule" {
  description = "When to back up, as systemd's OnCalendar; null for no timer."
  type        = string
  default     = "*-*-* 04:00"
}

variable "stop_limit" {
  description = "How long a backup may keep services stopped; null for no limit."
  type        = string
  default     = "10m"

  validation {
    condition     = var.stop_limit == null || (can(regex("^([0-9]{1,5}h)?([0-9]{1,5}m)?([0-9]{1,5}s)?$", var.stop_limit)) && can(regex("[1-9]", var.stop_limit)))
    error_message = "Write a duration like \"90s\", \"10m\" or \"1h30m\", or null for no limit."
  }
}

variable "verify" {
  description = "Whether the timer loads each dump into a temporary server, after its first backup and then weekly."
  type        = bool
  default     = true
  nullable    = false
}

variable "keep_snapshots" {
  description = "How many of the newest snapshots stay, or restic's rules: last, hourly, daily, weekly, monthly, yearly and within. null keeps all."
  type        = any
  default     = { within = "7d", daily = 14, monthly = 12 }

  validation {
    condition = var.keep_snapshots == null || can(regex("^[1-9][0-9]*$", var.keep_snapshots)) || try(alltrue([
      for rule in keys(var.keep_snapshots) :
      can(regex("^((last|hourly|daily|weekly|monthly|yearly)=[1-9][0-9]*|within=([1-9][0-9]*[ymdh])+)$", "${rule}=${var.keep_snapshots[rule]}"))
    ]), false)
    error_message = "Write a number from 1, rules like { within = \"7d\", daily = 14, monthly = 12 }, or null."
  }
}

variable "restore" {
  description = "The data for a new host: \"latest\", a snapshot's id, or \"none\". It has no effect on a host that has its data."
  type        = string
  default     = null

  validation {
    condition     = can(regex("^(|latest|none|[0-9a-f]{8,64})$", local.restore))
    error_message = "Write \"latest\", \"none\", or an id from golem-restic list."
  }
}

variable "take_over" {
  description = "Whether a restored host replaces the old server, and writes the backups from now on."
  type        = bool
  default     = false
  nullable    = false
}

variable "read_only" {
  description = "Whether this host is a copy: it makes no backup, starts no workers or jobs, and orders no certificate. It wins over take_over."
  type        = bool
  default     = false
  nullable    = false
}
