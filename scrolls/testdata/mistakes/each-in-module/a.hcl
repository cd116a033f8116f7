scroll "sites" {
  for_each = toset(["shop"])
  source   = "./site"
}
