package othertools

import "strings"

// Example returns indented blocks to copy, or "" if the hint shows one itself.
func (e Equivalent) Example() string {
	first, _, _ := strings.Cut(e.Names, " ")
	lines := examples[first]
	if lines == nil {
		return shortExamples[first]
	}
	return "  " + lines[0] + " {\n    " + strings.Join(lines[1:], "\n    ") + "\n  }"
}

// shortExamples has the examples that consist of several one-line blocks.
var shortExamples = map[string]string{
	"timezone": `  link "/etc/localtime" { target = "/usr/share/zoneinfo/Europe/Berlin" }
  file "/etc/timezone" { content = "Europe/Berlin\n" }`,
}

// examples has the header and the arguments of a block, by the first name of an Equivalent.
var examples = map[string][]string{
	"get_url":      {`file "/usr/local/bin/tool"`, `source = "https://example.com/tool"`, `sha256 = "…"`, `mode   = "0755"`},
	"tidy":         {`file "/var/tmp/app-*.log"`, `ensure = "absent"`},
	"lineinfile":   {`line "/etc/app.conf"`, `match = "^port "`, `line  = "port 8080"`},
	"blockinfile":  {`region "/etc/app.conf"`, `name    = "limits"`, `content = "workers 4\n"`},
	"replace":      {`line "/etc/app.conf"`, `match = "^port "`, `line  = "port 8080"`},
	"ini":          {`entry "/etc/app.ini"`, `key   = ["main", "port"]`, `value = 8080`},
	"json":         {`entry "/etc/app/config.json"`, `key   = ["log", "level"]`, `value = "info"`},
	"unarchive":    {`archive "/opt/app"`, `source = "https://example.com/app.tar.gz"`, `sha256 = "…"`},
	"acl":          {`access "/srv/app"`, `user  = "ada"`, `perms = "rx"`},
	"vcsrepo":      {`git "/srv/app"`, `source  = "https://example.com/app.git"`, `version = "v1.0"`},
	"host":         {`line "/etc/hosts"`, `match = "\\sdb\\.internal$"`, `line  = "10.0.0.5 db.internal"`},
	"known_hosts":  {`line "/etc/ssh/ssh_known_hosts"`, `line = "git.example.com ssh-ed25519 …"`},
	"pip":          {`command "httpie"`, `run     = ["pipx", "install", "httpie"]`, `capture = true`},
	"alternatives": {`command "editor"`, `run     = ["update-alternatives", "--set", "editor", "/bin/nano"]`, `capture = true`},
	"apt_repository": {
		`repository "vendor"`, `url        = "https://example.com/apt"`, `suites     = ["stable"]`, `components = ["main"]`, `key        = "…"`,
	},
	"supervisorctl":  {`process "app"`, `command = ["/opt/app/bin/serve"]`},
	"cron":           {`process "report"`, `command  = ["sh", "-c", "df >/var/log/disk.log"]`, `schedule = "*-*-* 02:30" # or "Mon 02:30", "hourly"`},
	"sudoers":        {`file "/etc/sudoers.d/ada"`, `content = "ada ALL=(ALL) ALL\n"`, `mode    = "0440"`},
	"pam_limits":     {`file "/etc/security/limits.d/app.conf"`, `content = "app - nofile 65536\n"`},
	"apache2_module": {`command "rewrite"`, `run     = ["a2enmod", "rewrite"]`, `capture = true`},
	"mysql_user":     {`database_user "shop"`, `engine   = "postgresql"`, `password = var.password`},
	"docker":         {`container "cache"`, `image = "docker.io/library/redis:7"`},
	"docker_compose": {`compose "wiki"`, `source = "wiki"`},
	"assert":         {`precondition`, `condition     = host.os.id == "debian"`, `error_message = "This scroll is for Debian."`},
	"set_fact":       {`locals`, `port = 8080`},
}
