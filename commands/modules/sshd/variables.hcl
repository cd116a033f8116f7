variable "port" {
  description = "The port that sshd listens on; null leaves it as it is."
  type        = number
  default     = null

  validation {
    condition     = var.port == null ? true : var.port >= 1 && var.port <= 65535 && floor(var.port) == var.port
    error_message = "A port is a whole number from 1 to 65535."
  }
}

variable "passwords" {
  description = "Whether people may log in with a password."
  type        = bool
  default     = false
  nullable    = false
}

variable "root_login" {
  description = "Whether root may log in with a key; by default, unless the host forbids it. Root can never log in with a password."
  type        = bool
  default     = null
}

variable "users" {
  description = "The only users who may log in; empty for everybody."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for name in var.users : can(regex("^[A-Za-z_][A-Za-z0-9_.-]*$", name))])
    error_message = "Write each login name on its own, like [\"ada\", \"deploy\"]."
  }
}
