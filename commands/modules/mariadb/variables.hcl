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
    condition     = !can(regex("^(root|mysql|sys|(information|performance)_schema)$", var.name))
    error_message = "That name belongs to MariaDB itself. Choose another."
  }
}

variable "encoding" {
  description = "The database's character set. It cannot change later. With null, a new database has the server's, and an existing one any."
  type        = string
  default     = "utf8mb4"
}

variable "collation" {
  description = "How the database orders text, like utf8mb4_unicode_ci. It cannot change later. By default the encoding's."
  type        = string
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
  validation {
    condition     = !anytrue([for network in local.clients : strcontains(network, ":") && !endswith(network, "/128")])
    error_message = "MariaDB knows no IPv6 networks. List the address of each client."
  }
  validation {
    condition     = length(var.clients) == 0 || local.has_password
    error_message = "A client needs a password. Write given_password, or remove password = false."
  }
}

variable "require_tls" {
  description = "Whether the clients must connect with TLS. Before MariaDB 11.4, that needs ssl_cert and ssl_key in settings."
  type        = bool
  default     = true
  nullable    = false
}

variable "settings" {
  description = "Settings of the whole server, like innodb_buffer_pool_size. A change restarts it."
  type        = map(string)
  default     = {}
  nullable    = false

  validation {
    condition     = alltrue([for key, value in var.settings : can(regex("^[A-Za-z_][A-Za-z0-9_-]*$", key)) && !strcontains(value, "\n")])
    error_message = "A setting has a name like max_connections, and a value of one line."
  }
  validation {
    condition     = !contains(keys(var.settings), "port")
    error_message = "The module needs the server on port 3306."
  }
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
  description = "Tables that the application truncates or replaces all the time, like \"cache\". A dump only warns if it may lack their rows."
  type        = list(string)
  default     = []
  nullable    = false
}
