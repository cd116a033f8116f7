
scroll "databases" {
  database_user "found" {
    password = "password-${var.version}"
    grants   = { found = var.version == 1 ? "read" : "write" }
  }
  database_user "made" {}
  database "found" {
    owner      = "found"
    extensions = ["citext"]
  }
  database "made" { owner = var.version == 1 ? "found" : "made" }
  database_user "admin" {
    engine = "postgresql"
    port   = 5432
    grants = { purged = "all" }
  }
  database "purged" {
    engine    = "postgresql"
    port      = 5432
    encoding  = "UTF8"
    collation = "C"
    purge     = true
  }
}
