package formats

import (
	"bytes"
	"strings"
	"sync"
)

// desktopSections are sections of desktop entries, icon themes and D-Bus services.
var desktopSections = words(`Desktop-Entry Icon-Theme D-BUS-Service`)

// gitSections are section names that are typical of git's configuration.
var gitSections = words(`core user remote branch alias push pull merge diff init color credential http https filter
	include includeIf url safe gc fetch commit tag gpg rebase submodule receive transfer`)

// unitSections are section names that only systemd units have.
var unitSections = words(`Unit Install`)

// mysqlSections are section names that are typical of MySQL and MariaDB.
var mysqlSections = words(`mysqld mysql client mysqldump mariadb mariadbd client-server mysqld_safe galera`)

// words returns a lazily built set of the words in list. A hyphen in a word also matches a space.
func words(list string) func() map[string]bool {
	return sync.OnceValue(func() map[string]bool {
		set := map[string]bool{}
		for _, w := range strings.Fields(list) {
			set[strings.ReplaceAll(w, "-", " ")], set[w] = true, true
		}
		return set
	})
}

// dialectOf guesses the dialect from a section name. Common names like [user] only indicate git if the section's keys
// are indented, as git writes them.
func dialectOf(name string, indented bool) dialect {
	first, rest, sub := strings.Cut(name, " ")
	switch {
	case sub && strings.HasPrefix(rest, `"`) && strings.HasSuffix(rest, `"`):
		return gitINI
	case gitSections()[name] && indented:
		return gitINI
	case unitSections()[name]:
		return systemdINI
	case desktopSections()[name], first == "Desktop" && strings.HasPrefix(rest, "Action "):
		return desktopINI
	case name == "PHP":
		return phpINI
	case mysqlSections()[name]:
		return mysqlINI
	}
	return plainINI
}

// sniffINI returns o.dialect if that is set. Otherwise it guesses the dialect from the name of the section to edit, or
// else from the file's first section that is typical of a program, like [mysqld].
func sniffINI(text []byte, o parseOptions) dialect {
	if o.dialect != nil {
		return *o.dialect
	}
	empty := len(bytes.TrimSpace(text)) == 0
	found := dialectOf(o.block, empty)
	if (empty && o.block == "Service") || bytes.Contains(text, []byte("\nExecStart")) {
		found = systemdINI
	}
	lines := bytes.Split(text[textStart(text):], []byte("\n"))
	for i, line := range lines {
		line = bytes.TrimSpace(line)
		if len(line) == 0 || line[0] != '[' {
			continue
		}
		end := headEnd(string(line))
		if end < 0 {
			continue
		}
		indented := i+1 < len(lines) && len(lines[i+1]) > 0 && isBlank(lines[i+1][0])
		name := string(line[1:end])
		if d := dialectOf(name, indented); d != plainINI && (found == plainINI || name == o.block) {
			found = d
		}
	}
	return found
}
