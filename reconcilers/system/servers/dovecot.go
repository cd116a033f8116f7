package servers

import (
	"slices"
	"strings"

	"golem/internal/pattern"
)

// Dovecot renames a mail at each change of its flags, so a backup stops it, although it has no Data.
var Dovecot = &Server{
	Name: "Dovecot", Units: "dovecot", Packages: "dovecot-*", Settings: "/etc/dovecot/dovecot.conf",
	// A reload replaces each process except the master and anvil (sig_settings_reload in src/master/main.c).
	Load: Load{
		Unasked: Reload, Syntax: dovecotSyntax,
		Starts: []Start{
			{What: "`base_dir`", Names: "base_dir", BreaksReload: true}, // doveadm looks for the master's pid there
			{What: "its environment, `state_dir`, and the service anvil", Names: "import_environment import_environment:* state_dir serviceanvil*:*"},
		},
		// No setting saves a client that has not logged in yet, since its login process gives up without the old auth process.
		Costs: []Cost{{
			Loss: "ends every session", While: "`shutdown_clients` is not `no`", Cure: `"shutdown_clients = no"`, Applies: shutsDownClients,
		}},
	},
	Log: Log{Refuses: pattern.Of(`error reading configuration`), Skips: pattern.Of(`listen\(.*\) failed`)},
	Tests: []ConfigTest{{
		// -x makes doveconf read the certificates, too. Ask for one arbitrary setting, or it would print the private keys.
		Name: "dovecot", Command: "/usr/bin/doveconf -x", Operand: "protocols", Unit: "dovecot.service", Reads: "/etc/dovecot",
		Server: "dovecot", Options: "-c",
	}},
	ProgramPackages: "dovecot-core", Processes: "dovecot",
}

var _ = Add(Dovecot)

// dovecotSyntax also reads a setting without spaces around its "=".
func dovecotSyntax(file, text string) Settings {
	all := blockSyntax{endsAtNewline: true}.read(file, text)
	for i, s := range all {
		name, value, _ := strings.Cut(s.Name, "=")
		all[i].Name, all[i].Value = name, strings.TrimLeft(value+" "+s.Value, " =")
	}
	return all
}

// shutsDownClients reports whether the running or the new settings end the sessions. Each session obeys the value with which it
// began, and since version 2.4 the master kills the old processes by the new one (services_destroy in src/master/service.c).
func shutsDownClients(c *Change) (bool, error) {
	running, isSet := c.Running(":shutdown_clients")
	next, _ := c.After.Last(":shutdown_clients")
	no := []string{"no"}
	return !isSet || !slices.Equal(running.Words(), no) || !slices.Equal(next.Words(), no), nil
}
