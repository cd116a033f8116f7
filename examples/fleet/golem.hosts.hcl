# Two web servers, a load balancer and a database. Each label is a host that ssh knows; an address may name another one.
group "all" {
  sudo      = true
  var_files = ["secrets/shop.age"]
}

group "web" {
  scroll = "./web"
  needs  = ["db"]
  before = ["./balancer.sh", "drain"]
  after  = ["./balancer.sh", "ready"]
}

# The balancer comes last. So it learns of a new web server only when that works, and its check judges every release.
group "lb" {
  scroll = "./lb"
  needs  = ["web"]
}

group "db" {
  scroll = "./db"
}

# The lists in scrolls add up, so a host of this group gets this scroll besides that of its role.
group "jump" {
  scrolls = ["./jump"]
}

host "web1" {
  address = "ssh://deploy@web1"
  groups  = ["web"]
  vars    = { ip = "10.0.0.11" }
}

host "web2" {
  address = "ssh://deploy@web2"
  groups  = ["web"]
  vars    = { ip = "10.0.0.12" }
}

host "db1" {
  address = "ssh://deploy@db1"
  groups  = ["db"]
  vars    = { ip = "10.0.0.21" }
}

host "lb1" {
  address = "ssh://deploy@lb1"
  groups  = ["lb", "jump"]
  vars    = { ip = "10.0.0.1" }
}
