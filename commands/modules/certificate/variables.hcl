variable "domains" {
  description = "The names that the certificate is for."
  type        = list(string)

  validation {
    condition     = length(var.domains) > 0 && alltrue([for d in var.domains : can(regex("^(\\*\\.)?[a-z0-9][a-z0-9-]*(\\.[a-z0-9-]+)*$", d))])
    error_message = "Write at least one domain, in lower case, without a scheme or a port: [\"example.org\"]."
  }
  validation {
    condition     = var.acme == null || !anytrue([for d in var.domains : startswith(d, "*")])
    error_message = "ACME gives a wildcard only for a challenge in DNS, and this module answers by HTTP. List each name."
  }
}

variable "name" {
  description = "The certificate's directory in /etc/certificates. By default the first domain."
  type        = string
  default     = null

  validation {
    condition     = var.name == null || can(regex("^[a-z0-9][a-z0-9._-]*$", var.name))
    error_message = "A name has lower-case letters, digits, dots, _ and -."
  }
}

variable "acme" {
  description = "Who signs it: letsencrypt, letsencrypt-staging, or the URL of an ACME directory. You agree to that server's terms. By default it is self-signed."
  type        = string
  default     = null

  validation {
    condition     = var.acme == null || can(regex("^(letsencrypt|letsencrypt-staging|https://\\S+)$", var.acme))
    error_message = "Write \"letsencrypt\", \"letsencrypt-staging\", or an https URL."
  }
}

variable "email" {
  description = "The contact of the host's ACME account, if certbot has to create one."
  type        = string
  default     = null

  validation {
    condition     = var.email == null || can(regex("^[^@\\s]+@[^@\\s]+$", var.email))
    error_message = "Write one mail address, like admin@example.org."
  }
}

variable "challenge" {
  description = "Who answers the ACME server on port 80: nginx, or standalone for certbot itself on a host without a web server."
  type        = string
  default     = "nginx"
  nullable    = false

  validation {
    condition     = contains(["nginx", "standalone"], var.challenge)
    error_message = "Write \"nginx\" or \"standalone\"."
  }
}

variable "reload" {
  description = "Units that read the certificate. Those that run are reloaded whenever it is new."
  type        = list(string)
  default     = ["nginx"]
  nullable    = false

  validation {
    condition     = alltrue([for unit in var.reload : can(regex("^[A-Za-z0-9][A-Za-z0-9@._-]*$", unit))])
    error_message = "Write the names of units, like [\"nginx\", \"postfix\"]."
  }
}

variable "ipv6" {
  description = "Whether nginx answers challenges by IPv6, too. Turn it off on a kernel without IPv6."
  type        = bool
  default     = true
  nullable    = false
}
