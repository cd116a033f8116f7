variable "name" {
  description = "What the ports are for, like \"redis\". Each block on a host needs a name of its own."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("^[a-z0-9][a-z0-9_-]{0,63}$", var.name))
    error_message = "A name has up to 64 small letters, digits, \"_\" and \"-\", like \"redis\"."
  }
}

variable "tcp" {
  description = "The TCP ports to open, like 6379 or \"8000-8100\"."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = length(setintersection(var.tcp, local.wrong_ports)) == 0
    error_message = "A port is a number from 1 to 65535, or a range like \"8000-8100\"; not ${join(", ", local.wrong_ports)}."
  }

  validation {
    condition     = length(local.all_ports) > 0
    error_message = "Write a port in tcp or udp, like tcp = [6379]."
  }
}

variable "udp" {
  description = "The UDP ports to open."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = length(setintersection(var.udp, local.wrong_ports)) == 0
    error_message = "A port is a number from 1 to 65535, or a range like \"8000-8100\"; not ${join(", ", local.wrong_ports)}."
  }
}

variable "from" {
  description = "The IPv4 or IPv6 addresses and networks that may connect. By default everybody may, and with an empty list nobody."
  type        = list(string)
  default     = null

  validation {
    condition     = length(local.wrong_sources) == 0
    error_message = "A source is an address or a network, like \"10.0.0.0/8\" or \"2001:db8::1\"; not ${join(", ", local.wrong_sources)}."
  }
}
