package servers

import (
	"cmp"
	"os"
	"path"
	"slices"
	"strings"
)

var postfix = &Server{
	Name: "Postfix", Units: "postfix", Settings: "/etc/postfix/main.cf /etc/postfix/master.cf",
	// A reload replaces each process except the master, once it has served its client (master(8), SIGHUP).
	Load: Load{
		Unasked: Reload, Reach: SomeSettings, Syntax: postfixSyntax,
		Starts: []Start{
			// postconf(5) marks these three.
			{What: "`inet_interfaces`, `inet_protocols`, `tcp_windowsize`", Find: changedPostfixParameters("inet_interfaces inet_protocols tcp_windowsize")},
			// The master uses these at its start (src/master/master.c, master_vars.c; MAILLOG_README).
			{
				What: "its directories, owner, environment and log",
				Find: changedPostfixParameters("queue_directory data_directory daemon_directory mail_owner setgid_group import_environment " +
					"maillog_file syslog_name syslog_facility"),
			},
			// Debian's configure-instance.sh copies them into the chroot before a start.
			{What: "a new directory of authorities", Find: newPostfixAuthorities},
		},
		// The master ends the processes of a service that it no longer finds under its name (master_stop_service in src/master).
		Costs: []Cost{{
			Loss: "ends the sessions on a port", While: "the change removes that port from master.cf, or gives it another address",
			Applies: func(c *Change) (bool, error) { return len(c.Removed("master/inet:*")) > 0, nil },
		}},
	},
	Tests: []ConfigTest{
		{Name: "postfix", Each: "/etc/postfix/main.cf", Command: "/usr/sbin/postconf -M", Unit: "postfix.service", Reads: "/etc/postfix"},
		// Use postmap, which validates the values as each daemon does. postconf checks only the syntax, and `postfix check`
		// creates directories.
		{Name: "postfix", Each: "/etc/postfix/main.cf", Command: "/usr/sbin/postmap -q x static:x", Unit: "postfix.service", Reads: "/etc/postfix"},
	},
	ProgramPackages: "postfix",
}

var _ = Add(postfix)

// postfixSyntax gives a service of master.cf its type as the scope, after "master/".
func postfixSyntax(file, text string) Settings {
	if path.Base(file) != "master.cf" {
		return lineSyntax{comments: "#", signs: "=", joinsIndented: true}.read(file, text)
	}
	services := lineSyntax{comments: "#", signs: " ", joinsIndented: true}.read(file, text)
	for i, s := range services {
		kind, _, _ := strings.Cut(s.Value, " ")
		services[i].Scope = "master/" + kind
	}
	return services
}

// postfixDefaults has the defaults that files often spell out.
var postfixDefaults = map[string]string{
	"inet_interfaces": "all", "inet_protocols": "all", "queue_directory": "/var/spool/postfix", "data_directory": "/var/lib/postfix",
	"mail_owner": "postfix", "setgid_group": "postdrop", "syslog_facility": "mail",
}

// postfixValue returns a parameter of main.cf with its references replaced. A parameter without a value stands for itself.
func postfixValue(all Settings, name string) string {
	lookups := 0
	var expand func(name string) string
	expand = func(name string) string {
		const maxLookups = 100 // ends a loop of references
		s, isSet := all.Last(":" + strings.ToLower(name))
		if lookups++; !isSet || lookups > maxLookups {
			return cmp.Or(postfixDefaults[name], "$"+name)
		}
		return os.Expand(strings.NewReplacer("$(", "${", ")", "}", ",", " ").Replace(s.Value), expand)
	}
	return strings.Join(strings.Fields(expand(name)), " ")
}

func changedPostfixParameters(names string) func(*Change) ([]Setting, error) {
	return func(c *Change) (found []Setting, _ error) {
		for name := range strings.FieldsSeq(names) {
			if postfixValue(c.Before, name) != postfixValue(c.After, name) {
				now, _ := c.After.Last(":" + name)
				old, _ := c.Before.Last(":" + name)
				found = append(found, cmp.Or(now, old))
			}
		}
		return found, nil
	}
}

func newPostfixAuthorities(c *Change) (found []Setting, _ error) {
	copied := []string{postfixValue(c.Before, "smtp_tls_CApath"), postfixValue(c.Before, "smtpd_tls_CApath"), ""}
	for _, s := range c.After.Named(":smtp_tls_capath :smtpd_tls_capath") {
		if !slices.Contains(copied, postfixValue(c.After, s.Name)) {
			found = append(found, s)
		}
	}
	return found, nil
}
