# PostgreSQL with one database, and a role that owns it.
name = "postgresql"

policy { on_worse = "rollback" }

variable "database" {
  description = "The name of the database, and of the role that owns it."
  type        = string
  default     = "app"
}

variable "settings" {
  description = "Settings that the server reads while it runs."
  type        = map(string)
  default     = { work_mem = "8MB" }
}

variable "start_settings" {
  description = "Settings that the server reads only when it starts. A change restarts it."
  type        = map(string)
  default     = { shared_buffers = "128MB" }
}

scroll "database" {
  source         = "./modules/postgresql"
  name           = var.database
  settings       = var.settings
  start_settings = var.start_settings
  password       = false
  encoding       = null
}

# Older versions of this example had two commands whose undo dropped the database and its role. These take their place, so
# that the undo never runs. A host that never had them does not need this leaf.
scroll "older-commands" {
  command "retired" {
    for_each     = toset(["role", "database"])
    name         = each.key
    run          = ["true"]
    on_change    = "rerun"
    on_undeclare = "leave"
  }
}
