variable "name" {
  description = "The name of the service, of its account, and of its directories in /srv and /var/lib."
  type        = string

  validation {
    condition     = can(regex("^[a-z][a-z0-9_-]{0,30}$", var.name)) && var.name != "root"
    error_message = "A name has at most 31 lower-case letters, digits, _ and -, begins with a letter, and is not root."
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

variable "requirements" {
  description = "pip's requirements file, relative to the code. With null, pip installs nothing."
  type        = string
  default     = "requirements.txt"

  validation {
    condition     = var.requirements != ""
    error_message = "Name a file, or write null."
  }
}

variable "packages" {
  description = "Debian packages that the application or its requirements need, like libpq5."
  type        = set(string)
  default     = []
  nullable    = false
}

variable "system_site_packages" {
  description = "Whether the application can import Debian's Python packages, like python3-psycopg2."
  type        = bool
  default     = false
  nullable    = false
}

variable "command" {
  description = "The program and its arguments. A program without a path is looked up in the virtual environment first, like python or gunicorn."
  type        = list(string)

  validation {
    condition     = length(var.command) > 0
    error_message = "Write the program and its arguments, like [\"python\", \"app.py\"]."
  }
}

variable "build" {
  description = "Commands that run once in each new release, and may write into its code. Each is written like command."
  type        = list(list(string))
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for words in var.build : length(words) > 0])
    error_message = "Write each command with its program, like [[\"python\", \"manage.py\", \"compilemessages\"]]."
  }
}

variable "migrate" {
  description = "Commands that run once for each new release or env, while the old release serves. Each is written like command."
  type        = list(list(string))
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for words in var.migrate : length(words) > 0])
    error_message = "Write each command with its program, like [[\"python\", \"manage.py\", \"migrate\"]]."
  }
}

variable "checkpoint" {
  description = "The data to copy before each migration, like \"database:shop\" or a path. By default, migrate gets the application's SQLite files and the databases in env."
  type        = list(string)
  default     = null
}

variable "before_switch" {
  description = "Commands that test a new release or env after migrate. For gunicorn without before_start, the default is command with --check-config."
  type        = list(list(string))
  default     = null

  validation {
    condition     = var.before_switch == null ? true : alltrue([for words in var.before_switch : length(words) > 0])
    error_message = "Write each command with its program, like [[\"python\", \"manage.py\", \"check\"]]."
  }
}

variable "before_start" {
  description = "Commands that run before each start, while the application is down. Each is written like command."
  type        = list(list(string))
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for words in var.before_start : length(words) > 0])
    error_message = "Write each command with its program, like [[\"python\", \"manage.py\", \"check\"]]."
  }
}

variable "env" {
  description = "Environment variables, kept in a file that only root can read."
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
}

variable "health" {
  description = "A path that must answer without an error, like /health. golem follows redirects within the application."
  type        = string
  default     = null

  validation {
    condition     = var.health == null ? true : startswith(var.health, "/") && var.port != null
    error_message = "health begins with /, and needs a port."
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
  description = "Whether systemd listens on port, and passes the socket as file descriptor 3. By default true for gunicorn with --bind 127.0.0.1:PORT."
  type        = bool
  default     = null

  validation {
    condition     = var.socket != true || var.port != null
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
    error_message = "Give each worker a name of lower-case letters, digits, _ and -, and a command, like { mail = [\"python\", \"mail.py\"] }."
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
  description = "Directories of the built code that the site serves, by URL path."
  type        = map(string)
  default     = {}
  nullable    = false

  validation {
    condition     = alltrue([for url, path in var.static : can(regex("^/.+/$", url)) && can(regex("^(\\w[\\w.-]*/)+$", "${path}/"))])
    error_message = "Write a URL path between slashes, and a directory relative to the code, like { \"/static/\" = \"staticfiles\" }."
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
  description = "How many earlier releases stay on the disk, for a rollback without pip."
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
