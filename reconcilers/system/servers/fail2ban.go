package servers

import (
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
)

var fail2ban = &Server{
	Name: "Fail2ban", Units: "fail2ban",
	// jail.conf(5) has the order. jail.conf includes the paths.
	Settings: "/etc/fail2ban/fail2ban.conf /etc/fail2ban/fail2ban.d/*.conf /etc/fail2ban/fail2ban.local /etc/fail2ban/fail2ban.d/*.local " +
		"/etc/fail2ban/paths-common.* /etc/fail2ban/paths-debian.* /etc/fail2ban/paths-overrides.local " +
		"/etc/fail2ban/jail.conf /etc/fail2ban/jail.d/*.conf /etc/fail2ban/jail.local /etc/fail2ban/jail.d/*.local " +
		"/etc/fail2ban/*.d/*.conf /etc/fail2ban/*.d/*.local",
	HasSemicolonComments: true,
	Load: Load{
		Unasked: Reload, Reach: SomeSettings, Syntax: fail2banSyntax,
		Starts: []Start{
			// Actions.reload (server/actions.py) drops an action that is new to a running jail, and runs no actionstart again.
			{What: "the actions and ports of a running jail", Find: changedJailActions, BreaksReload: true},
			// The client looks for the new socket, and Server.setDatabase (server/server.py) raises an error.
			{What: "its socket and its database", Find: changedFail2banOptions("socket", "dbfile"), BreaksReload: true},
			{What: "its pid file and threads", Find: changedFail2banOptions("pidfile", "stacksize")},
			{What: "a running jail's backend or filter, and a removed option without a default", Find: stickyJailOptions},
		},
		// Filter.clearAllParams (server/filter.py) empties the list of ignored addresses. Bans stay.
		Costs: []Cost{{
			Loss: "undoes the commands of fail2ban-client", While: "a jail is stopped, or ignores more addresses than its files name",
			Applies: hasJailSetByHand,
		}},
	},
	Tests: []ConfigTest{{
		Name: "fail2ban", Command: "/usr/bin/fail2ban-client --test", Unit: "fail2ban.service", Reads: "/etc/fail2ban",
		Server: "fail2ban-server", Options: "-c", Fatal: pattern.Of(`(Failed during configuration: .*)`), Tolerated: pattern.Of(`ERROR +(.*)`),
		ShippedFault: "any log file for sshd jail", // on Debian 12 without rsyslog
	}},
}

var _ = Add(fail2ban)

// fail2banSyntax reads the format of Python's configparser, in which a deeper indentation continues a value. A scope begins with
// the part of the settings that the file belongs to: "server", "jail", "filter.d/NAME" or "action.d/NAME".
func fail2banSyntax(file, text string) (all Settings) {
	dir, name := path.Base(path.Dir(file)), strings.TrimSuffix(path.Base(file), path.Ext(file))
	part := "jail"
	if dir == "action.d" || dir == "filter.d" {
		part = dir + "/" + name
	} else if dir == "fail2ban.d" || (dir != "jail.d" && name == "fail2ban") {
		part = "server"
	}
	section, number, valueDepth := "", 0, -1
	for raw := range strings.Lines(text) {
		number++
		line, _, _ := strings.Cut(raw, " ;")
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' || line[0] == ';' {
			continue
		}
		depth := len(raw) - len(strings.TrimLeft(raw, " \t"))
		if valueDepth >= 0 && depth > valueDepth {
			all[len(all)-1].Value += "\n" + line
		} else if next, isHeading := sectionAfter(section, line); isHeading {
			section, valueDepth = next, -1
		} else if end := strings.IndexAny(line, "=:"); end > 0 {
			option, value := strings.ToLower(strings.TrimSpace(line[:end])), strings.TrimSpace(line[end+1:])
			all, valueDepth = append(all, Setting{Scope: part + "/" + section, Name: option, Value: value, Line: number}), depth
		}
	}
	return all
}

// jailOptions has the lines of the jails' files by section and option, in their order.
type jailOptions map[[2]string]Settings

func jailOptionsOf(all Settings) jailOptions {
	options := jailOptions{}
	for _, s := range all {
		if section, isOfJail := strings.CutPrefix(s.Scope, "jail/"); isOfJail {
			options[[2]string{section, s.Name}] = append(options[[2]string{section, s.Name}], s)
		}
	}
	return options
}

var (
	jailReference = pattern.Of(`%\([^)]+\)s`)
	// jailCall matches an action or a filter with its arguments, and jailActionName the argument that renames an action.
	jailCall       = pattern.Of(`([^\s\[]+)((?:\[(?:"[^"]*"|'[^']*'|[^\]])*\])*)`)
	jailActionName = pattern.Of(`\bactname\s*=\s*["']?([^"',\]\s]+)`)
)

// value returns an option of a jail with its references replaced, and the lines that it is made of.
func (o jailOptions) value(jail, name string) (value string, used Settings) {
	const maxLines = 200 // ends a loop of references
	var expand func(reference string) string
	expand = func(reference string) string {
		section, name, isQualified := strings.Cut(reference[2:len(reference)-2], "/")
		if !isQualified {
			section, name = jail, section
		}
		if name = strings.ToLower(name); name == "__name__" {
			return jail
		}
		lines := slices.Concat(o[[2]string{"DEFAULT", name}], o[[2]string{section, name}])
		if section == "known" { // the value before the last one
			lines = slices.Concat(lines, o[[2]string{jail, name}])
			lines = slices.DeleteFunc(lines, func(s Setting) bool { return strings.Contains(s.Value, reference) && slices.Contains(used, s) })
		}
		if len(lines) == 0 || len(used) > maxLines {
			return ""
		}
		used = append(used, lines[len(lines)-1])
		return jailReference().ReplaceAllStringFunc(lines[len(lines)-1].Value, expand)
	}
	value = expand("%(" + name + ")s")
	return value, used
}

func (o jailOptions) enabled() (jails []string) {
	for key := range o {
		if jail := key[0]; jail != "DEFAULT" && jail != "INCLUDES" && !slices.Contains(jails, jail) {
			if value, _ := o.value(jail, "enabled"); slices.Contains([]string{"1", "on", "true", "yes"}, strings.ToLower(value)) {
				jails = append(jails, jail)
			}
		}
	}
	slices.Sort(jails)
	return jails
}

// calls returns the files that a jail's action or filter names, and the names under which the server lists them.
func (o jailOptions) calls(jail, option string) (files, names []string) {
	value, _ := o.value(jail, option)
	for _, call := range jailCall().FindAllStringSubmatch(value, -1) {
		name := strings.TrimSuffix(call[1], ".py")
		if renamed := jailActionName().FindStringSubmatch(call[2]); renamed != nil {
			name = renamed[1]
		}
		files, names = append(files, call[1]), append(names, name)
	}
	return files, names
}

// lastingJails returns the jails' options before and after a change, and the jails that both enable.
func lastingJails(c *Change) (before, after jailOptions, jails []string) {
	before, after = jailOptionsOf(c.Before), jailOptionsOf(c.After)
	later := after.enabled()
	return before, after, slices.DeleteFunc(before.enabled(), func(jail string) bool { return !slices.Contains(later, jail) })
}

// changedJailOption returns the lines by which an option of a jail gets another value.
func changedJailOption(before, after jailOptions, jail, name string) Settings {
	old, oldLines := before.value(jail, name)
	now, newLines := after.value(jail, name)
	if old == now {
		return nil
	}
	return slices.Concat(newLines.without(oldLines), oldLines.without(newLines))
}

// partsOf returns the scopes' beginnings for some files of action.d or filter.d, and for all that they include.
func partsOf(all Settings, dir string, files []string) (parts []string) {
	for ; len(files) > 0; files = files[1:] {
		part := dir + "/" + strings.TrimSuffix(strings.TrimSuffix(files[0], ".conf"), ".local") + "/"
		if slices.Contains(parts, part) {
			continue
		}
		parts = append(parts, part)
		for _, s := range all {
			if strings.HasPrefix(s.Scope, part) && strings.HasSuffix(s.Scope, "/INCLUDES") {
				files = append(files, strings.Fields(s.Value)...)
			}
		}
	}
	return parts
}

func withinParts(all Settings, parts []string) Settings {
	return slices.DeleteFunc(all, func(s Setting) bool {
		return !slices.ContainsFunc(parts, func(part string) bool { return strings.HasPrefix(s.Scope, part) })
	})
}

// changedJailActions also compares the actions with those of the running server, which an earlier change may not have reached.
func changedJailActions(c *Change) (found []Setting, err error) {
	before, after, jails := lastingJails(c)
	var files []string
	for _, jail := range jails {
		own, _ := before.calls(jail, "action")
		found, files = append(found, changedJailOption(before, after, jail, "action")...), append(files, own...)
	}
	found = append(found, withinParts(c.Changed(), partsOf(c.Before, "action.d", files))...)
	enabled := after.enabled()
	if len(found) > 0 || len(c.Processes) == 0 || len(enabled) == 0 {
		return found, nil
	}
	running, err := runningJails(c)
	if err != nil {
		return nil, err
	}
	for _, jail := range running {
		if !slices.Contains(enabled, jail) {
			continue
		}
		answer, err := c.Ask("fail2ban-client", "get", jail, "actions")
		if err != nil {
			return nil, err
		}
		_, list, _ := strings.Cut(answer, "\n") // the first line is a heading, or says that the jail has no actions
		_, names := after.calls(jail, "action")
		if slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(fail2banWords(list), name) }) {
			return []Setting{{Name: "action"}}, nil
		}
	}
	return nil, nil
}

func fail2banWords(list string) []string { return strings.Fields(strings.ReplaceAll(list, ",", " ")) }

func runningJails(c *Change) ([]string, error) {
	answer, err := c.Ask("fail2ban-client", "status")
	_, list, _ := strings.Cut(answer, "Jail list:")
	return fail2banWords(list), err
}

// changedFail2banOptions returns a Find for options of the server itself. A file may repeat the value of an earlier one.
func changedFail2banOptions(names ...string) func(*Change) ([]Setting, error) {
	return func(c *Change) (found []Setting, _ error) {
		for _, name := range names {
			old, _ := c.Before.Last("server/*:" + name)
			if now, _ := c.After.Last("server/*:" + name); now.Value != old.Value {
				found = append(found, Setting{Name: name})
			}
		}
		return found, nil
	}
}

// stickyJailOptions finds the changes after which a jail would keep an old value. A reload only sends the options that are set
// (client/jailreader.py), so those of the old filter stay, too. For another backend, it lifts the jail's bans for a moment.
func stickyJailOptions(c *Change) ([]Setting, error) {
	const withoutDefault = "prefregex datepattern maxlines ignoreself ignorecache logtimezone bantime.increment bantime.factor " +
		"bantime.formula bantime.multipliers bantime.maxtime bantime.rndtime bantime.overalljails"
	before, after, jails := lastingJails(c)
	found, filters := c.Removed("server/*:allowipv6"), []string(nil)
	for _, jail := range jails {
		found = append(found, changedJailOption(before, after, jail, "backend")...)
		old, _ := before.calls(jail, "filter")
		if now, _ := after.calls(jail, "filter"); !slices.Equal(old, now) {
			found = append(found, changedJailOption(before, after, jail, "filter")...)
		}
		for name := range strings.FieldsSeq(withoutDefault) {
			if now, _ := after.value(jail, name); now == "" {
				found = append(found, changedJailOption(before, after, jail, name)...)
			}
		}
		filters = append(filters, old...)
	}
	return append(found, withinParts(c.Removed(withoutDefault), partsOf(c.Before, "filter.d", filters))...), nil
}

func hasJailSetByHand(c *Change) (bool, error) {
	before, _, jails := lastingJails(c)
	if len(jails) == 0 || len(c.Processes) == 0 {
		return false, nil
	}
	running, err := runningJails(c)
	if err != nil {
		return false, err
	}
	for _, jail := range jails {
		if !slices.Contains(running, jail) {
			if _, lines := before.value(jail, "enabled"); c.IsLoaded(lines[0].File) {
				return true, nil
			}
			continue
		}
		answer, err := c.Ask("fail2ban-client", "get", jail, "ignoreip")
		if err != nil {
			return false, err
		}
		// The server respells addresses, so only their number is compared. Each has a line after the heading.
		if listed, _ := before.value(jail, "ignoreip"); strings.Count(strings.TrimSpace(answer), "\n") > len(fail2banWords(listed)) {
			return true, nil
		}
	}
	return false, nil
}
