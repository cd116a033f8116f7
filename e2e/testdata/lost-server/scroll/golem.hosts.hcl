group "all" {
  scroll = "."
  sudo   = true
}

host "prod" { address = "ssh://ops@prod.example" }

host "staging" {
  address = "ssh://ops@staging.example"
  vars    = { staging = true }
}
