// Package othertools says what to write in place of the modules of Ansible and the resource types of Puppet. The loader
// asks here about an unknown kind, argument or fact, and golem explain about an unknown name.
package othertools

import (
	"slices"
	"strings"
)

// An Equivalent is golem's way to do the job of some names of other tools.
type Equivalent struct {
	Names string // separated by spaces
	Hint  string // whole sentences
	Topic string // the name under which golem explain has the details
}

// TriggerHint says what replaces a handler and a notification.
const TriggerHint = `The service names the paths that it watches: reload_on = ["/etc/nginx"], or restart_on. A command has triggered_by.`

// Find returns the equivalent of a name like "exec" or "ansible.builtin.copy".
func Find(name string) (Equivalent, bool) {
	name = strings.ToLower(name[strings.LastIndexAny(name, ".:")+1:])
	i := slices.IndexFunc(All[:], func(e Equivalent) bool { return slices.Contains(strings.Fields(e.Names), name) })
	if i < 0 {
		return Equivalent{}, false
	}
	return All[i], true
}

const copyHint = `An archive copies a whole directory: archive "/srv/www" { source = "public" }.`

// All has the equivalents by subject. It lacks the names that golem's kinds have, too.
var All = [...]Equivalent{
	{"copy", `A file with a source is a copy of it: file "/etc/app.conf" { source = "files/app.conf" }.`, "file"},
	{"template", `A file's content can be a template: file "/etc/app.conf" { content = templatefile("app.conf.tftpl", { port = 80 }) }.`, "templates"},
	{"get_url download remote_file wget curl", `A file's source can be a URL: write source = "https://…", and the file's sha256.`, "file"},
	{"symlink", `Use a link: link "/etc/nginx/sites-enabled/shop" { target = "../sites-available/shop" }.`, "link"},
	{"dir folder mkdir", `Use a directory: directory "/srv/app" { mode = "0750" }.`, "directory"},
	{"tidy", `Use a file with ensure = "absent"; its path may have wildcards.`, "file"},
	{"lineinfile file_line", "Use a line, with the path of the file and the line; match finds the line to replace.", "line"},
	{"blockinfile block concat concat_fragment assemble", "Use a region, with the path of the file and the content.", "region"},
	{"replace", "Use a line with a match, or an entry, which changes one setting of a file.", "line"},
	{"ini ini_file ini_setting augeas", "Use an entry, with the path of the file, the key and the value.", "entry"},
	{"json json_file json_patch yaml yedit toml", "Use an entry, with the path of the file, the key as a list of names, and the value.", "entry"},
	{"unarchive", "Use an archive, with the path of a directory and the source.", "archive"},
	{"synchronize", copyHint, "archive"},
	{"acl posix_acl", "Use an access, with the path, the user or group, and the perms.", "access"},
	{"vcsrepo", "Use a git, with the path of the checkout, the source and the version.", "git"},
	{"host", "Use a line in /etc/hosts. With a match, it also replaces another address of that name.", "line"},
	{"known_hosts sshkey", `Use a line, with path = "/etc/ssh/ssh_known_hosts" and the host's key as the line.`, "line"},

	{"package packages", `Name the package manager: apt "nginx" {}, or apt "tools" { name = ["curl", "git"] }. For RPMs, write dnf.`, "apt"},
	{"yum rpm", `Use the kind dnf: dnf "nginx" {}, or dnf "tools" { name = ["curl", "git"] }.`, "dnf"},
	{"apt_repository deb822_repository apt_key", "Use a repository, with its url, suites, components and key.", "repository"},
	{"yumrepo yum_repository rpm_key", "Use a file in /etc/yum.repos.d, above the packages. dnf imports the key that its gpgkey names.", "dnf"},
	{"pip pipx npm gem", "Install it with a command that has capture = true, so that golem can undo the installation.", "pipx"},
	{"alternatives", "Run update-alternatives in a command that has capture = true.", "alternatives"},

	{"systemd systemd_service", `Use a service: service "nginx.service" { state = "running" }.`, "service"},
	{"supervisorctl unit_file", "Use a process, which makes a systemd unit from a command.", "process"},
	{"cron", "Use a process with a schedule, which is a date and a time of day, or a file in /etc/cron.d.", "cron"},
	{"handler handlers notify", TriggerHint, "handler"},
	{"shell exec raw script", `Use a command, with the shell line in run = "…", and an undo.`, "command"},
	{"reboot", "Apply the scroll with --reboot. golem then reboots if a change needs that.", "rebooting"},

	{"authorized_key ssh_authorized_key", `A user has its keys: user "ada" { authorized_keys = ["ssh-ed25519 …"] }.`, "user"},
	{"sudoers", `Use a file in /etc/sudoers.d, with mode = "0440".`, "sudo"},
	{"pam_limits", "Use a file in /etc/security/limits.d.", "limits"},
	{"timezone", "The time zone is a link. Up to Debian 12, a file has its name, too.", "time"},
	{"locale_gen", `Use a locale: locale "de_DE.UTF-8" {}.`, "locale"},
	{"modprobe", `Use a kernel_module: kernel_module "br_netfilter" {}.`, "kernel_module"},
	{"firewall ufw iptables firewalld nftables", "golem has a module for that: golem add firewall prints its block.", "firewall"},
	{"acme_certificate x509_certificate openssl_certificate", "golem has a module for that: golem add certificate prints its block.", "certificate"},
	{"apache2_module", "Run a2enmod in a command that has capture = true.", "apache"},
	{"htpasswd", "Run htpasswd in a command that has capture = true, with the password in stdin.", "apache"},

	{"mysql_db mysql_database", `Use a database: database "shop" { engine = "mariadb" }.`, "database"},
	{"postgresql_db postgresql_database postgres_db postgres_database", `Use a database: database "shop" { engine = "postgresql" }.`, "database"},
	{"mysql_user mysql_grant postgresql_user postgresql_role postgresql_privs postgres_user postgres_role", "Use a database_user, with its engine, password and grants.", "database_user"},
	{"docker docker_container podman_container", "Use a container, with its image.", "container"},
	{"docker_network podman_network", "Use a network.", "network"},
	{"docker_compose docker_compose_v2", "Use a compose, with the project's directory as its source.", "compose"},

	{"uri wait_for", `A check waits for an answer: check "http" { url = "http://127.0.0.1/" }, or check "tcp".`, "check"},
	{"assert fail", "Use a precondition, with a condition and an error_message.", "precondition"},
	{"stat slurp find", `A data block reads the host: data "file" or data "command".`, "data"},
	{"setup gather_facts", "The facts are always there, like host.hostname.", "host"},
	{"set_fact", "Give the value a name in locals.", "locals"},
	{"include_vars", "Declare a variable, and give its value in a file *.auto.vars.hcl, or with --var-file.", "variable"},
	{"debug", "golem console prints the value of an expression.", "functions"},
	{"role class include_role import_role include_tasks import_tasks", `Use a module: scroll "db" { source = "./modules/db" }.`, "module"},
}
