locals {
  system = { id = "debian", version = "12" }
}

job "a" {
  command = ["echo", "on ${local.system}"]
}
