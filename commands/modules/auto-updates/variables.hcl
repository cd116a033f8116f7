variable "reboot" {
  description = "When to reboot if an update needs that, like \"04:00\"; null for never."
  type        = string
  default     = null

  validation {
    condition     = var.reboot == null || can(regex("^([01]?[0-9]|2[0-3]):[0-5][0-9]$", var.reboot))
    error_message = "Write a time of day, like \"04:00\"."
  }
}

variable "exclude" {
  description = "Packages that are never updated automatically. A * stands for any text."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for name in var.exclude : can(regex("^[a-z0-9*][a-z0-9.+*-]*$", name))])
    error_message = "Write names of packages, like \"docker.io\" or \"postgresql-*\"."
  }
}

variable "origins" {
  description = "More archives to update from, as patterns of unattended-upgrades, like \"origin=Docker\"."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for origin in var.origins : can(regex("^[a-z]+=[^\"\\n;]+$", origin))])
    error_message = "Write a pattern like \"origin=Docker\". apt-cache policy shows the values."
  }
}

variable "restart" {
  description = "Services to restart when an update has replaced their program or a library. A * stands for any text. Others wait for a reboot."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for name in var.restart : can(regex("^[A-Za-z0-9][A-Za-z0-9_.@*-]*$", name))])
    error_message = "Write names of services, like \"nginx\" or \"shop-*\"."
  }
}
