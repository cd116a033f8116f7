variable "domains" {
  description = "The names that the site answers to."
  type        = list(string)

  validation {
    condition     = length(var.domains) > 0 && alltrue([for d in var.domains : can(regex("^(\\*\\.)?[a-z0-9][a-z0-9-]*(\\.[a-z0-9-]+)*$", d))])
    error_message = "Write at least one domain, in lower case, without a scheme or a port: [\"example.org\"]."
  }
}

variable "name" {
  description = "The name of the site's file in /etc/nginx, without .conf. By default the first domain."
  type        = string
  default     = null

  validation {
    condition     = var.name == null || can(regex("^[A-Za-z0-9][A-Za-z0-9._-]*$", var.name))
    error_message = "A name has letters, digits, dots, _ and -."
  }
}

variable "root" {
  description = "The directory with the files of a static site."
  type        = string
  default     = null

  validation {
    condition     = length([for input in [var.root, var.proxy, var.app, var.redirect] : true if input != null]) == 1
    error_message = "Write either root, for a static site, or one of app, proxy and redirect."
  }
  validation {
    condition     = var.root == null || can(regex("^/[^\"$\\\\\\n]+$", var.root))
    error_message = "Write an absolute path without quotes, $ and backslashes, like /srv/www/example."
  }
}

variable "proxy" {
  description = "The URL of the application that gets the requests."
  type        = string
  default     = null

  validation {
    condition     = var.proxy == null || can(regex("^https?://[^\\s\"';{}$]+$", var.proxy))
    error_message = "Write a URL, like http://127.0.0.1:8000."
  }
}

variable "app" {
  description = "The application that the site serves: the output site of the module app or python-app."
  type = object({
    url     = optional(string)
    root    = optional(string)
    fastcgi = optional(string)
    static  = optional(map(string), {})
    # The main and the spare instance. An instance takes requests while its file "ready" exists.
    instances = optional(list(object({ address = string, ready = string })), [])
    fallback  = optional(string)
    previous  = optional(string)           # the document root of the release before
    writable  = optional(list(string), []) # URL paths at which no script may run
  })
  strict  = true
  default = null

  validation {
    condition     = var.app == null ? true : var.app.url != null || var.app.root != null
    error_message = "Write app = scroll.NAME.site. An application with a command needs a port."
  }
}

variable "redirect" {
  description = "The URL to which the site redirects every request, with the request's path appended."
  type        = string
  default     = null

  validation {
    condition     = var.redirect == null || can(regex("^https?://[^\\s\"';{}$?#\\\\]+$", var.redirect))
    error_message = "Write a URL without a query, like https://example.org."
  }
}

variable "static" {
  description = "Directories that nginx serves itself, by their path in the URL, like an application's static files and uploads."
  type        = map(string)
  default     = {}
  nullable    = false

  validation {
    condition     = alltrue([for path, directory in var.static : can(regex("^(/[\\w.~-]+)+/?\\n/[^\"$\\\\\\n]+$", "${path}\n${directory}"))])
    error_message = "Write a path below / and an absolute directory without quotes, $ and backslashes: { \"/media/\" = \"/srv/media\" }."
  }
}

variable "fallback" {
  description = "The page for unknown paths, like /index.html for a single-page application."
  type        = string
  default     = null

  validation {
    condition     = var.fallback == null || can(regex("^/?\\w[\\w.-]*(/\\w[\\w.-]*)*$", var.fallback))
    error_message = "Write the path of a page in the document root, like \"/index.html\"."
  }
  validation {
    condition     = var.fallback == null || var.root != null || try(var.app.url == null && var.app.fastcgi == null, false)
    error_message = "Only a static site has a fallback. A server or PHP answers unknown paths itself."
  }
}

variable "health" {
  description = "The path at which golem asks the site. Any status below 500 passes. With null, golem does not ask."
  type        = string
  default     = "/"

  validation {
    condition     = var.health == null || can(regex("^/\\S*$", var.health))
    error_message = "Write a path, like /health."
  }
  validation {
    condition     = var.health == null || (!local.has_passwords && var.allow == null) || can(regex("^[\\w./~?=&%-]*$", var.health))
    error_message = "With basic_auth or allow, health has only letters, digits and the signs _./~?=&%- in it."
  }
}

variable "certificate" {
  description = "The paths of a certificate's chain and key, like the output files of the module certificate. With it, HTTP redirects to HTTPS."
  type        = object({ chain = string, key = string })
  strict      = true
  default     = null

  validation {
    condition     = var.certificate == null || can(regex("^/[^\"$\\\\\\n]+\\n/[^\"$\\\\\\n]+$", "${var.certificate.chain}\n${var.certificate.key}"))
    error_message = "chain and key are absolute paths, without quotes, $ and backslashes."
  }
}

variable "expiry_days" {
  description = "golem status fails once the served certificate has fewer days left. By default 14; the module certificate watches its own."
  type        = number
  default     = null

  validation {
    condition     = var.expiry_days == null || can(regex("^[0-9]{1,4}$", var.expiry_days))
    error_message = "Write whole days, like 30."
  }
}

variable "basic_auth" {
  description = "The users who may see the site, each with a password or with a hash from htpasswd -B. By default it asks for no password."
  type        = map(string)
  sensitive   = true
  default     = null

  validation {
    condition     = var.basic_auth == null || try(length(var.basic_auth) > 0, false)
    error_message = "Write at least one user, like { anna = data.secret.anna.value }, or null for a site without passwords."
  }
  validation {
    condition     = try(alltrue([for user, _ in var.basic_auth : can(regex("^[^#:[:cntrl:]][^:[:cntrl:]]*$", user))]), true)
    error_message = "A user's name has no colon and no line break, and does not begin with #."
  }
  validation {
    condition     = try(alltrue([for password in var.basic_auth : can(regex("^[^[:cntrl:]]+$", password))]), true)
    error_message = "A password is not empty, and has no line break. trimspace() removes one at the end."
  }
  validation {
    condition     = var.basic_auth == null || var.redirect == null
    error_message = "nginx redirects before it asks for a password. Write basic_auth in the site that the redirect leads to."
  }
}

variable "allow" {
  description = "The addresses and networks that may see the site. By default everybody may. With basic_auth, a visitor needs both."
  type        = list(string)
  default     = null

  validation {
    condition     = var.allow == null || try(length(var.allow) > 0, false)
    error_message = "Write at least one network, like [\"192.0.2.0/24\"], or null for everybody."
  }
  validation {
    condition     = try(alltrue([for network in var.allow : can(cidrhost(network, 0)) || can(cidrhost("${network}/32", 0))]), true)
    error_message = "Write addresses or networks, like [\"192.0.2.7\", \"2001:db8::/32\"], and no names."
  }
  validation {
    condition     = var.allow == null || var.redirect == null
    error_message = "nginx redirects before it looks at the address. Write allow in the site that the redirect leads to."
  }
}

variable "trusted_proxies" {
  description = "The addresses and networks of load balancers, from which the site accepts the visitor's address and scheme."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for network in var.trusted_proxies : can(cidrhost(network, 0)) || can(cidrhost("${network}/32", 0))])
    error_message = "Write addresses or networks, like [\"10.0.0.5\", \"10.0.1.0/24\"], and no names."
  }
}

variable "hsts" {
  description = "Whether browsers must use HTTPS for a year after each visit, or for how many seconds. No rollback reaches a browser, but 0 does."
  type        = any
  default     = false
  nullable    = false

  validation {
    condition     = can(regex("^(true|false|[0-9]{1,9})$", var.hsts))
    error_message = "Write true, for a year, or whole seconds, like 86400."
  }
  validation {
    condition     = try(tostring(var.hsts) == "false", true) || var.certificate != null
    error_message = "hsts needs a certificate."
  }
}

variable "port" {
  description = "The port for HTTP. ACME needs 80."
  type        = number
  default     = 80
  nullable    = false

  validation {
    condition     = var.port >= 1 && var.port <= 65535 && floor(var.port) == var.port
    error_message = "A port is a whole number from 1 to 65535."
  }
}

variable "tls_port" {
  description = "The port for HTTPS."
  type        = number
  default     = 443
  nullable    = false

  validation {
    condition     = var.tls_port >= 1 && var.tls_port <= 65535 && floor(var.tls_port) == var.tls_port
    error_message = "A port is a whole number from 1 to 65535."
  }
}

variable "ipv6" {
  description = "Whether the site listens on IPv6, too. Turn it off on a kernel without IPv6."
  type        = bool
  default     = true
  nullable    = false
}

variable "max_body_size" {
  description = "The size of the largest upload."
  type        = string
  default     = "16m"
  nullable    = false

  validation {
    condition     = can(regex("^[0-9]+[kKmMgG]?$", var.max_body_size))
    error_message = "Write a size as nginx does, like 512k, 100m or 1g."
  }
}

variable "extra" {
  description = "More of nginx's directives for the site's server block, like locations and headers."
  type        = string
  default     = ""
  nullable    = false

  validation {
    condition     = local.fallback == null || !local.extra_routes_files
    error_message = "fallback has no effect while extra has its own \"location /\" or try_files. Remove one of the two."
  }
}
