variable "project" {
  description = "The name of the project."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("^[a-z0-9][a-z0-9_-]*$", var.project))
    error_message = "A project's name has lower-case letters, digits, _ and -, and starts with a letter or digit."
  }
}

variable "compose" {
  description = "The text of the compose file; null installs only docker."
  type        = string
  default     = null

  validation {
    condition     = var.compose == null ? true : strcontains(var.compose, ":")
    error_message = "compose is the text of the file, not its name. Write file(\"compose.yaml\")."
  }
}

variable "dir" {
  description = "The project's directory on the host; null for /srv/PROJECT."
  type        = string
  default     = null
}

variable "env" {
  description = "Values for the variables in the compose file. Only root can read them."
  type        = map(string)
  default     = {}
  nullable    = false

  validation {
    condition     = alltrue([for name in keys(var.env) : can(regex("^[A-Za-z_][A-Za-z0-9_]*$", name))])
    error_message = "A name in env has letters, digits and _, and starts with no digit."
  }

  validation {
    condition     = alltrue([for value in values(var.env) : !can(regex("(?s)[$][{]|\\\\$|[$].*['\\\\]|['\\\\].*[$]", value))])
    error_message = "A value in env cannot have $${, a backslash at its end, or a $ together with a single quote or a backslash: versions of compose read those differently."
  }
}

variable "restart_on" {
  description = "Keys, or patterns of keys. A change of one restarts the services that mount it, or all if none does."
  type        = list(string)
  default     = []
  nullable    = false
}

variable "log_size" {
  description = "The size of each of a container's three log files, like \"10m\". With null, docker's own setting holds, by default no limit."
  type        = string
  default     = null

  validation {
    condition     = var.log_size == null || can(regex("^[1-9][0-9]*[kmg]$", var.log_size))
    error_message = "Write a size with k, m or g, like \"10m\"."
  }
}

variable "stop_for_backup" {
  description = "Whether all containers stop while the module restic copies files, or none. By default, only database servers stop."
  type        = bool
  default     = null
}
