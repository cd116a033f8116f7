# nginx with any number of sites. A change of one is read without a moment in which nginx does not answer.
name = "web-sites"

policy { on_worse = "rollback" }

variable "sites" {
  description = "Sites by name, each with its port and its first page."
  type        = map(object({ port = number, page = string }))
  default = {
    hello = { port = 8080, page = "<h1>hello</h1>\n" }
  }
}

scroll "pages" {
  file "page" {
    for_each = var.sites
    path     = "/srv/www/${each.key}/index.html"
    content  = each.value.page
  }
}

scroll "site" {
  for_each = var.sites
  source   = "./modules/site"
  name     = each.key
  domains  = ["localhost"]
  port     = each.value.port
  root     = "/srv/www/${each.key}"
}
