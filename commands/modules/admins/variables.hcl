variable "admins" {
  description = "Login names, each with the SSH public keys that open it."
  type        = map(list(string))
  default     = {}
  nullable    = false

  validation {
    condition     = alltrue([for name in keys(var.admins) : can(regex("^[a-z_][a-z0-9_.-]*$", name))])
    error_message = "A login name has lower-case letters, digits, _, . and -, and starts with a letter or _."
  }
}

variable "groups" {
  description = "Existing groups that every admin joins; by default sudo, or wheel on Enterprise Linux."
  type        = list(string)
  default     = null
}

variable "leavers" {
  description = "Login names that are locked out, whoever created them. golem ends their sessions and programs."
  type        = set(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for name in var.leavers : can(regex("^[a-z_][a-z0-9_.-]*$", name)) && name != "root"])
    error_message = "A leaver is a login name, and not root."
  }

  validation {
    condition     = length(setintersection(var.leavers, keys(var.admins))) == 0
    error_message = "Remove ${join(", ", setintersection(var.leavers, keys(var.admins)))} from admins or from leavers."
  }
}

variable "check_logins" {
  description = "Whether golem status fails unless each admin can log in. Turn it off where golem cannot tell, as with a ForceCommand."
  type        = bool
  default     = true
  nullable    = false
}
