# A single program as a service, with a user of its own.
name = "binary-service"

policy { on_worse = "rollback" }

variable "service" {
  description = "The name of the service, of its user, and of the program in /usr/local/bin."
  type        = string
  default     = "hello"
}

variable "program" {
  description = "The program: a file, or an https URL."
  type        = string
  default     = "hello.sh"
}

variable "sha256" {
  description = "The program's checksum. A URL needs it."
  type        = string
  default     = null
}

variable "arguments" {
  type    = list(string)
  default = []
}

user "service" {
  name   = var.service
  system = true
}

file "program" {
  path   = "/usr/local/bin/${var.service}"
  source = var.program
  sha256 = var.sha256
  mode   = "0755"
}

process "service" {
  name    = var.service
  user    = var.service
  command = concat(["/usr/local/bin/${var.service}"], var.arguments)

  restart_on = ["/usr/local/bin/${var.service}"]

  settings = {
    NoNewPrivileges = "yes"
    ProtectSystem   = "strict"
    ProtectHome     = "yes"
    PrivateTmp      = "yes"
  }
}
