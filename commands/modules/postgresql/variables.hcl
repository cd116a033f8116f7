locals {
  # Each client as a network, and its address as a network of one host; "" for a text that is no address.
  client_hosts = [for client in var.clients : try("${regex("^([0-9.]+|[0-9A-Fa-f:]+)(?:/[0-9]+)?$", client)[0]}/${strcontains(client, ":") ? 128 : 32}", "")]
  client_networks = [
    for i, client in var.clients : try(cidrsubnet(strcontains(client, "/") ? client : local.client_hosts[i], 0, 0), "")
  ]

  # "10.0.0.11/24" is wrong, too, because its writer may have meant one host.
  wrong_clients = [
    for i, client in var.clients : jsonencode(client)
    if !try(cidrhost(local.client_networks[i], 0) == cidrhost(local.client_hosts[i], 0), false)
  ]
  clients = sort(distinct(compact(local.client_networks)))
}

variable "name" {
  description = "The name of the database, and of the user that owns it."
  type        = string

  validation {
    condition     = can(regex("^[A-Za-z_][A-Za-z0-9_-]{0,62}$", var.name))
    error_message = "A name has at most 63 letters, digits, _ and -, and begins with a letter or _."
  }
  validation {
    condition     = !can(regex("^(postgres|template[01]|pg_.*)$", var.name))
    error_message = "That name belongs to PostgreSQL itself. Choose another."
  }
}

variable "encoding" {
  description = "The database's character set. It cannot change later. With null, a new database has the server's, and an existing one any."
  type        = string
  default     = "UTF8"
}

variable "extensions" {
  description = "Extensions to create in the database, like citext."
  type        = list(string)
  default     = null
}

variable "password" {
  description = "Whether the user gets a generated password. Without, it keeps its own, or logs in from the local account of its name. By default true, unless it has one."
  type        = bool
  default     = null
}

variable "password_version" {
  description = "Raise it to get a new generated password."
  type        = number
  default     = 1
  nullable    = false
}

variable "given_password" {
  description = "The user's password, in place of a generated one. Another host can have it, too, from an encrypted variable."
  type        = string
  default     = null
  sensitive   = true

  validation {
    condition     = var.given_password != ""
    error_message = "A password is not empty. Remove the input for a generated one."
  }
}

variable "clients" {
  description = "The addresses and networks of other hosts that may connect, like \"10.0.0.11\" or \"10.0.0.0/24\". The first one restarts the server."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = length(local.wrong_clients) == 0
    error_message = "A client is an address like \"10.0.0.11\" or \"fd00::11\", or a network like \"10.0.0.0/24\"; not ${join(", ", local.wrong_clients)}."
  }
}

variable "private" {
  description = "Whether only the owner, superusers and users with a grant may connect. By default, golem closes a database that has no tables yet."
  type        = bool
  default     = null
}

variable "settings" {
  description = "Settings of the whole server that it reads while it runs, like work_mem."
  type        = map(string)
  default     = {}
  nullable    = false

  validation {
    condition     = alltrue([for key, value in var.settings : can(regex("^[A-Za-z_][A-Za-z0-9_.]*$", key)) && !strcontains(value, "\n")])
    error_message = "A setting has a name like work_mem, and a value of one line."
  }
}

variable "start_settings" {
  description = "Settings of the whole server that it reads only when it starts, like shared_buffers. A change restarts it."
  type        = map(string)
  default     = {}
  nullable    = false

  validation {
    condition     = alltrue([for key, value in var.start_settings : can(regex("^[A-Za-z_][A-Za-z0-9_.]*$", key)) && !strcontains(value, "\n")])
    error_message = "A setting has a name like shared_buffers, and a value of one line."
  }
  validation {
    condition     = !contains(keys(var.start_settings), "port")
    error_message = "The module uses the server's port, and cannot change it. Remove port."
  }
}

variable "server_version" {
  description = "The major version of the server that gets the settings and the clients. By default the one that this release of Debian or Ubuntu installs."
  type        = number
  default     = null
}

variable "dump_schedule" {
  description = "When to dump the database, like systemd's OnCalendar. null means never."
  type        = string
  default     = "*-*-* 03:30"
}

variable "dumps_kept" {
  description = "How many dumps to keep. Older ones go only after a new one has succeeded."
  type        = number
  default     = 14
  nullable    = false

  validation {
    condition     = var.dumps_kept >= 1 && floor(var.dumps_kept) == var.dumps_kept
    error_message = "Keep at least one dump. For none, write dump_schedule = null."
  }
}

variable "changing_tables" {
  description = "Tables that the application truncates or replaces all the time, like \"public.cache\". A dump only warns if it may lack their rows."
  type        = list(string)
  default     = []
  nullable    = false
}
