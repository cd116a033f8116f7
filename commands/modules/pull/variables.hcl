variable "repository" {
  description = "The git repository with your scrolls. root's own settings for ssh and git give access to it."
  type        = string

  validation {
    condition     = can(regex("^(/|[A-Za-z0-9][^/]*:)", var.repository))
    error_message = "Write a URL, USER@HOST:PATH, or an absolute path."
  }

  validation {
    condition     = !can(regex("^https?://[^/]*@", var.repository))
    error_message = "Leave the login out of the URL, and put it into /root/.netrc."
  }
}

variable "branch" {
  description = "The branch to apply."
  type        = string
  default     = "main"
  nullable    = false

  validation {
    condition     = can(regex("^[^-\\s:*^~?][^\\s:*^~?]*$", var.branch))
    error_message = "Write the name of a branch, like \"main\"."
  }
}

variable "path" {
  description = "The scroll, relative to the top of the repository."
  type        = string
  default     = "."
  nullable    = false

  validation {
    condition     = !startswith(var.path, "/") && !contains(split("/", var.path), "..")
    error_message = "Write a path inside the repository, like \"web\"."
  }
}

variable "keys" {
  description = "Public keys of ssh or OpenPGP. If there are any, one of them must have signed the branch's newest commit."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for key in var.keys : can(regex("^((ssh|ecdsa|sk)-\\S+ AAAA[^\\n]*$|-----BEGIN PGP PUBLIC KEY BLOCK)", trimspace(key)))])
    error_message = "Write each key as a line of ssh, like \"ssh-ed25519 AAAA…\", or as gpg --export --armor prints it."
  }
}

variable "schedule" {
  description = "When to pull, as systemd's OnCalendar."
  type        = string
  default     = "*:0/15"
  nullable    = false

  validation {
    condition     = can(regex("^[^\\n\\\\]+$", var.schedule))
    error_message = "Write a time, like \"hourly\" or \"*:0/15\"."
  }
}

variable "identity" {
  description = "The file on the host with the key for encrypted variables; null for none."
  type        = string
  default     = null
}

variable "flags" {
  description = "More flags for golem apply, like [\"--reboot\"]."
  type        = list(string)
  default     = []
  nullable    = false
}
