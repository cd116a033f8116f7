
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
}
