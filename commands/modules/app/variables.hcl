variable "name" {
  description = "The name of the service, of its account, and of its directories in /srv and /var/lib."
  type        = string

  validation {
    condition     = can(regex("^[a-z][a-z0-9_-]{0,30}$", var.name)) && !contains(["root", "www-data"], var.name)
    error_message = "A name has at most 31 lower-case letters, digits, _ and -, begins with a letter, and is not root or www-data."
  }
}

variable "repository" {
  description = "The git repository with the code: a URL, user@server:path, or an absolute path."
  type        = string
  default     = null

  validation {
    condition     = (var.repository == null) != (var.archive == null)
    error_message = "Write either repository or archive."
  }
}

variable "revision" {
  description = "A branch, tag or commit of the repository. By default each apply takes the newest commit of its default branch."
  type        = string
  default     = null

  validation {
    condition     = var.revision == null || var.repository != null
    error_message = "A revision needs a repository."
  }
}

variable "archive" {
  description = "An archive with the code: a file, relative to the outermost scroll, or a URL with its sha256. strip counts leading directories to remove."
  type        = object({ source = string, sha256 = optional(string), strip = optional(number) })
  strict      = true
  default     = null
}

variable "deploy_key" {
  description = "A private ssh key without a passphrase that may read the repository. Only root can read it on the host."
  type        = string
  default     = null
  sensitive   = true

  validation {
    condition     = var.deploy_key == null || can(regex("^(ssh://([^@/]+@)?[\\w.-]+[:/]|([^@/:]+@)?[\\w.-]+:/?[^/])", var.repository))
    error_message = "A deploy key needs a repository that is reached by ssh, like git@example.org:team/shop.git."
  }
}

variable "known_hosts" {
  description = "The public keys of the repository's server, as ssh-keyscan prints them. By default those that root knows."
  type        = string
  default     = null

  validation {
    condition     = var.known_hosts == null || var.deploy_key != null
    error_message = "known_hosts needs a deploy_key."
  }
}

variable "packages" {
  description = "Debian packages that the application or its build needs, like npm or php-mysql."
  type        = set(string)
  default     = []
  nullable    = false
}

variable "command" {
  description = "The server's program and its arguments. It runs in the code's directory. PHP and a static site have none."
  type        = list(string)
  default     = []
  nullable    = false
}

variable "php" {
  description = "Whether the application gets its own pool of PHP-FPM."
  type        = bool
  default     = false
  nullable    = false

  validation {
    condition     = !var.php || length(var.command) == 0
    error_message = "Write either php or command. Other programs of a PHP application belong in workers."
  }
}

variable "php_pool" {
  description = "Settings of the pool, like pm.max_children or php_value[memory_limit]."
  type        = map(string)
  default     = {}
  nullable    = false

  validation {
    condition     = alltrue([for key, value in var.php_pool : var.php && can(regex("^[\\w.\\[\\]]+\\n.*$", "${key}\n${value}"))])
    error_message = "php_pool needs php = true, and values of one line, like { \"pm.max_children\" = 20 }."
  }
}

variable "shared" {
  description = "Paths of the code that become links to lasting data: a list, or a map from each path to its absolute target."
  type        = any
  default     = []
  nullable    = false

  validation {
    condition = try(alltrue([
      for path in try(keys(var.shared), var.shared) : can(regex("^([^/\\n]+/?)+$", path)) && !can(regex("(^|/)\\.\\.?(/|$)", path))
    ]), false)
    error_message = "A shared path stays inside the code: write it without a leading / and without . or .., like [\"storage\", \".env\"]."
  }
  validation {
    condition     = alltrue([for target in try(values(var.shared), []) : can(regex("^/.+$", target))])
    error_message = "The target of a shared path is absolute, like { \".env\" = \"/etc/shop.env\" }."
  }
}

variable "build" {
  description = "Commands that run once in each new release, and may write into its code. Each is written like command."
  type        = list(list(string))
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for words in var.build : length(words) > 0])
    error_message = "Write each command with its program, like [[\"npm\", \"ci\"]]."
  }
}

variable "migrate" {
  description = "Commands that run once for each new release, while the old release serves. Each is written like command."
  type        = list(list(string))
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for words in var.migrate : length(words) > 0])
    error_message = "Write each command with its program, like [[\"php\", \"artisan\", \"migrate\"]]."
  }
}

variable "checkpoint" {
  description = "The data to copy before each migration, like \"database:shop\" or a path. By default, migrate gets the application's SQLite files and the databases in env."
  type        = list(string)
  default     = null
}

variable "before_switch" {
  description = "Commands that test a new release after migrate, while the old release serves. Each is written like command."
  type        = list(list(string))
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for words in var.before_switch : length(words) > 0])
    error_message = "Write each command with its program, like [[\"node\", \"check.js\"]]."
  }
}

variable "before_start" {
  description = "Commands that run before each start, while the application is down. Each is written like command."
  type        = list(list(string))
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for words in var.before_start : length(words) > 0])
    error_message = "Write each command with its program, like [[\"node\", \"check.js\"]]."
  }
}

variable "env" {
  description = "Environment variables, kept in a file that only root can read. A change makes a new release."
  type        = map(string)
  default     = {}
  nullable    = false

  validation {
    condition     = alltrue([for name in keys(var.env) : can(regex("^[A-Za-z_]\\w*$", name))])
    error_message = "A variable's name has letters, digits and _, and does not begin with a digit."
  }
}

variable "build_env" {
  description = "Variables that only the build gets, on top of env. null hides a variable of env. A change makes a new release."
  type        = map(string)
  default     = {}
  nullable    = false

  validation {
    condition     = alltrue([for name in keys(var.build_env) : can(regex("^[A-Za-z_]\\w*$", name))])
    error_message = "A variable's name has letters, digits and _, and does not begin with a digit."
  }
}

variable "files" {
  description = "Files of each release: their text, by their path in the code. A change makes a new release."
  type        = map(string)
  default     = {}
  nullable    = false

  validation {
    condition     = alltrue([for path in keys(var.files) : !can(regex("(^|/)(\\.{0,2}|\\.git)(/|$)|[[:cntrl:]]", path))])
    error_message = "A path in files stays inside the release: write it without a leading / and without ., .. or .git, like \"config/app.json\"."
  }
  validation {
    condition = alltrue(flatten([
      for path in keys(var.files) : [for shared in try(keys(var.shared), toset(var.shared), []) : !startswith("${path}/", "${trimsuffix(shared, "/")}/")]
    ]))
    error_message = "A path in files stays inside the release, so it cannot be shared, or lie in a shared directory."
  }
}

variable "writable" {
  description = "Paths of the code that the application may write to, like caches. Each release has its own, and no backup has them."
  type        = set(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for path in var.writable : !can(regex("(^|/)(\\.{0,2}|\\.git)(/|$)|[[:cntrl:]]", trimsuffix(path, "/")))])
    error_message = "A writable path stays inside the release: write it without a leading / and without ., .. or .git, like \"tmp/cache\"."
  }
  validation {
    condition = alltrue(flatten([
      for path in var.writable : [for shared in try(keys(var.shared), toset(var.shared), []) : !startswith("${path}/", "${trimsuffix(shared, "/")}/")]
    ]))
    error_message = "A writable path stays inside the release, so it cannot be shared. The application can write to shared paths anyway."
  }
  validation {
    condition     = alltrue([for path in var.writable : !startswith("${lookup(var.static, "/", "")}${var.php ? "/" : ""}", "${trimsuffix(path, "/")}/")])
    error_message = "A writable path cannot contain the document root. Name the directories that the application writes to."
  }
}

variable "stop_timeout" {
  description = "How long the server or a worker may take to stop. Then systemd kills it, with its open connections."
  type        = string
  default     = "30s"
  nullable    = false

  validation {
    condition     = can(regex("^[1-9][0-9]{0,4}[sm]?$", var.stop_timeout))
    error_message = "Write whole seconds or minutes, like \"10s\" or \"2m\"."
  }
}

variable "port" {
  description = "The port on 127.0.0.1 where the application listens. It gets it as PORT, and the check connects to it."
  type        = number
  default     = null

  validation {
    condition     = var.port == null ? true : var.port >= 1024 && var.port <= 65535 && floor(var.port) == var.port
    error_message = "The application does not run as root, so its port is a whole number from 1024 to 65535."
  }
  validation {
    condition     = var.port == null || length(var.command) > 0
    error_message = "A port needs a command. PHP and a static site have no port."
  }
}

variable "spare_port" {
  description = "The port of a second instance of command, which tries each release first, and serves while the main one restarts."
  type        = number
  default     = null

  validation {
    condition     = var.spare_port == null ? true : var.spare_port >= 1024 && var.spare_port <= 65535 && floor(var.spare_port) == var.spare_port
    error_message = "The application does not run as root, so its spare port is a whole number from 1024 to 65535."
  }
  validation {
    condition     = var.spare_port == null || (var.port != null && var.port != var.spare_port && !var.socket)
    error_message = "spare_port needs a port that differs from it, and no socket."
  }
  validation {
    condition     = var.spare_port == null || !can(regex("(:|(port|-p)[ =]?)${var.port}\\b", join(" ", var.command)))
    error_message = "Two instances run, so command cannot name the port. Read the variable PORT, as in [\"sh\", \"-c\", \"exec server --port $PORT\"]."
  }
}

variable "health" {
  description = "A path that must answer without an error, like /health. golem follows redirects within the application."
  type        = string
  default     = null

  validation {
    condition     = var.health == null ? true : can(regex("^/\\S*$", var.health)) && (var.port != null || length(var.command) == 0)
    error_message = "health is a path like /health. With a command, it needs a port."
  }
}

variable "domain" {
  description = "The site's name, which the request for health has as its Host."
  type        = string
  default     = null

  validation {
    condition     = var.domain == null || can(regex("^[A-Za-z0-9_.:-]+$", var.domain))
    error_message = "Write one name, like shop.example.org."
  }
}

variable "socket" {
  description = "Whether systemd listens on port, and passes the socket as file descriptor 3."
  type        = bool
  default     = false
  nullable    = false

  validation {
    condition     = !var.socket || var.port != null
    error_message = "A socket needs a port."
  }
}

variable "workers" {
  description = "More services by name, each written like command. They restart with each release."
  type        = map(list(string))
  default     = {}
  nullable    = false

  validation {
    condition     = alltrue([for name, words in var.workers : can(regex("^[a-z0-9_-]+$", name)) && length(words) > 0])
    error_message = "Give each worker a name of lower-case letters, digits, _ and -, and a command, like { mail = [\"node\", \"mail.js\"] }."
  }
}

variable "jobs" {
  description = "Scheduled commands by name. A schedule is written like systemd's OnCalendar: daily, or Mon 03:00."
  type        = map(object({ schedule = string, command = list(string) }))
  strict      = true
  default     = {}
  nullable    = false

  validation {
    condition     = alltrue([for name, job in var.jobs : can(regex("^[a-z0-9_-]+$", name)) && length(job.command) > 0 && !contains(keys(var.workers), name)])
    error_message = "Give each job a command, and a name of lower-case letters, digits, _ and - that no worker has."
  }
}

variable "static" {
  description = "Directories of the built code that the site serves, by URL path. / is the document root: without a command, by default the whole code."
  type        = map(string)
  default     = {}
  nullable    = false

  validation {
    condition     = alltrue([for url, path in var.static : can(regex("^/(.+/)?$", url)) && can(regex("^(\\.?\\w[\\w.-]*/)+$", "${path}/"))])
    error_message = "Write a URL path between slashes, and a directory relative to the code, like { \"/\" = \"public\" }."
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
    condition     = var.fallback == null || (length(var.command) == 0 && !var.php)
    error_message = "Only a static site has a fallback. A server or PHP answers unknown paths itself."
  }
}

variable "uploads" {
  description = "The URL path at which the site serves uploaded files to everybody. The application gets their directory as UPLOADS."
  type        = string
  default     = null

  validation {
    condition     = var.uploads == null ? true : can(regex("^/.+/$", var.uploads)) && !contains(keys(var.static), var.uploads)
    error_message = "Write a URL path between slashes that static does not have, like \"/media/\"."
  }
}

variable "keep_releases" {
  description = "How many earlier releases stay on the disk, for a rollback without a build."
  type        = number
  default     = 3
  nullable    = false

  validation {
    condition     = var.keep_releases >= 1 && floor(var.keep_releases) == var.keep_releases
    error_message = "Write a whole number of at least 1."
  }
}

variable "after" {
  description = "Units that start before the application at boot, like postgresql."
  type        = list(string)
  default     = null
}

variable "settings" {
  description = "Settings for each of the application's units, as process takes them. They override the module's, and null removes one."
  type        = any
  default     = {}
  nullable    = false

  validation {
    condition     = can(keys(var.settings))
    error_message = "Write a map, like { LimitNOFILE = 65536 }."
  }
  validation {
    condition     = !anytrue([for name in try(keys(var.settings), []) : can(regex("^(Environment|ExecSearchPath$)", name))])
    error_message = "Write variables in env. In settings, they would also reach the steps that run as root."
  }
  validation {
    condition     = !anytrue([for name in try(keys(var.settings), []) : can(regex("^(ExecStart|Restart|StandardInput|User|WorkingDirectory)$", name))])
    error_message = "The module needs its own ExecStart, Restart, StandardInput, User and WorkingDirectory. Remove that setting."
  }
}
