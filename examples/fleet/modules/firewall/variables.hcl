locals {
  rule_keys  = ["from", "tcp", "udp"]
  wrong_keys = setsubtract(flatten([for rule in var.rules : keys(rule)]), local.rule_keys)
  limited    = [for rule in var.rules : { for key in local.rule_keys : key => try([for word in rule[key] : word], []) }]

  wanted  = concat([{ from = tolist([""]), tcp = var.tcp, udp = var.udp }], local.limited)
  sources = flatten([for rule in local.limited : rule.from])
}

variable "tcp" {
  description = "The TCP ports that are open to everybody, like 443 or \"8000-8100\"."
  type        = list(string)
  default     = [22]
  nullable    = false

  validation {
    condition     = length(setintersection(var.tcp, local.wrong_ports)) == 0
    error_message = "A port is a number from 1 to 65535, or a range like \"8000-8100\"; not ${join(", ", local.wrong_ports)}."
  }
}

variable "udp" {
  description = "The UDP ports that are open to everybody."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = length(setintersection(var.udp, local.wrong_ports)) == 0
    error_message = "A port is a number from 1 to 65535, or a range like \"8000-8100\"; not ${join(", ", local.wrong_ports)}."
  }
}

variable "rules" {
  description = "Ports (tcp, udp) that are open only to some IPv4 or IPv6 addresses and networks (from)."
  type        = list(map(list(string))) # an object would drop a misspelt key
  default     = []
  nullable    = false

  validation {
    condition     = length(local.wrong_keys) == 0
    error_message = "A rule has from, tcp and udp; not ${join(", ", local.wrong_keys)}."
  }

  validation {
    condition     = length(local.wrong_keys) > 0 || alltrue([for rule in local.limited : length(rule.from) > 0 && length(concat(rule.tcp, rule.udp)) > 0])
    error_message = "A rule needs a source in from, and a port in tcp or udp."
  }

  validation {
    condition     = alltrue([for rule in local.limited : length(setintersection(concat(rule.tcp, rule.udp), local.wrong_ports)) == 0])
    error_message = "A port is a number from 1 to 65535, or a range like \"8000-8100\"; not ${join(", ", local.wrong_ports)}."
  }

  validation {
    condition     = length(local.wrong_sources) == 0
    error_message = "A source is an address or a network, like \"10.0.0.0/8\" or \"2001:db8::1\"; not ${join(", ", local.wrong_sources)}."
  }
}

variable "trusted_interfaces" {
  description = "Interfaces on which every port is open, like \"wg0\" or \"virbr*\"."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for name in var.trusted_interfaces : can(regex("^[A-Za-z0-9_.-]{1,15}[*]?$", name))])
    error_message = "Write the name of an interface, like \"wg0\". It may end in *."
  }
}

variable "ssh_port" {
  description = "The port that a leaf above moves sshd to, like the output port of the module sshd. By default, where sshd listens now."
  type        = number
  default     = null

  validation {
    condition     = var.ssh_port == null ? true : var.ssh_port >= 1 && var.ssh_port <= 65535 && floor(var.ssh_port) == var.ssh_port
    error_message = "A port is a whole number from 1 to 65535."
  }
}
