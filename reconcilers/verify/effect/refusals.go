package effect

import (
	"regexp"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
)

// A knownServer has the ways in which one program declines a reload and keeps running, although systemd reports success.
// Servers that exit, or whose ExecReload fails, need no row. e2e/servers tries the rows on the real programs.
type knownServer struct {
	name string // a glob for the unit's name, without its instance and suffix
	// refuses matches an error after which the server runs without its new configuration, and skips one after which it runs
	// without a part of that, like a port. Both see a line in lower case, and without its paths. journalctl gets them too,
	// so they must have no capitals.
	refuses, skips func() *regexp.Regexp
	// closedLog is a log that the server does not keep open. It has the lines about clients too, so only refusals are read.
	closedLog string
	// blocksHangUp is true if the server blocks SIGHUP just while it works, so that its signal mask shows the end of a reload.
	blocksHangUp bool
	// startOnly captures the settings in the directory dir that a reload ignores without a word.
	dir       string
	startOnly func() *regexp.Regexp
}

//nolint:misspell // mosquitto is a package
var knownServers = []knownServer{
	{
		name: "nginx", blocksHangUp: true,
		refuses: pattern.Of(`\[emerg\] .*((bind|listen|open|socket)\(\)|while previously|cannot|could not|not found|zone| in /)`),
	},
	{name: "named", refuses: pattern.Of(`reloading configuration failed`), skips: pattern.Of(`not loaded due to errors|address in use`)},
	{name: "postgresql", refuses: pattern.Of(`no changes were applied`), skips: pattern.Of(`was not reloaded`)},
	{name: "prometheus*", refuses: pattern.Of(`error reloading config|loading configuration file failed`)},
	{name: "dovecot", refuses: pattern.Of(`error reading configuration`), skips: pattern.Of(`listen\(.*\) failed`)},
	{name: "mosquitto", refuses: pattern.Of(`error found at`), skips: pattern.Of(`error opening (password|acl) file`)},
	{name: "squid", skips: pattern.Of(`cannot bind socket`)},
	{name: "monit", skips: pattern.Of(`http server -- cannot bind`)},
	{name: "exim4", refuses: pattern.Of(`^[\d :.+-]+(\[\d+\] )?socket bind\(\) to port \d+ .* failed`), closedLog: "/var/log/exim4/mainlog"},
	{
		name: "pgbouncer", refuses: pattern.Of(`config file loading failed`),
		dir: "/etc/pgbouncer", startOnly: pattern.Of(`(?m)^\s*(listen_addr|listen_port)\s*=.*`),
	},
	{name: "unbound", dir: "/etc/unbound", startOnly: pattern.Of(`(?m)^\s*(interface|ip-address|port):[^#\n]*`)},
	{name: "snmpd", dir: "/etc/snmp", startOnly: pattern.Of(`(?mi)^\s*(agentaddress)\s.*`)},
	{name: "smbd", dir: "/etc/samba", startOnly: pattern.Of(`(?mi)^\s*(smb ports)\s*=.*`)},
}

// knownServerOf returns a unit's row, which is empty for an unknown server.
func knownServerOf(unit string) knownServer {
	name, _ := splitUnit(unit)
	if i := slices.IndexFunc(knownServers, func(s knownServer) bool { return matcherOf(name)(s.name) }); i >= 0 {
		return knownServers[i]
	}
	return knownServer{}
}

// isRefusal reports whether a line says that the server runs without its new configuration.
func (s knownServer) isRefusal(l logLine) bool {
	return s.refuses != nil && l.isError(nil) && s.refuses().MatchString(l.words())
}

// refusalIn returns the pattern by which an error of a watched unit fails its leaf, or "". A server that skips a part of
// its configuration at its start has refused no reload.
func (u *watch) refusalIn(root rootfs.Root, l logLine) string {
	s := knownServerOf(u.unit)
	mayHaveSkipped := u.verb == reload && s.skips != nil
	switch {
	case u.verb != "start" && s.isRefusal(l) && !u.hasBoundSince(root, l):
		return s.refuses().String()
	case mayHaveSkipped && s.skips().MatchString(l.words()) && !u.hasPortOf(root, l):
		return s.skips().String()
	}
	return ""
}

// failedBind captures the address in the line that nginx logs for each of its five attempts.
var failedBind = pattern.Of(`bind\(\) to (?:0\.0\.0\.0:|\[::\]:)?(\S+) failed`)

// hasBoundSince reports whether the unit now listens on an address that it could not bind at first. Another service of the
// run may have released the port in time.
func (u *watch) hasBoundSince(root rootfs.Root, l logLine) bool {
	address := failedBind().FindStringSubmatch(l.text)
	return address != nil && slices.ContainsFunc(portsAmong(openFiles(root, u.unit), listeningSockets()), func(port string) bool {
		return strings.HasPrefix(port, address[1]+"/")
	})
}

// hasPortOf reports whether the unit itself has the port that an error names, as when its settings name that port twice.
func (u *watch) hasPortOf(root rootfs.Root, l logLine) bool {
	number := listenAddress().FindStringSubmatch(l.text)
	return number != nil && slices.ContainsFunc(portsAmong(openFiles(root, u.unit), listeningSockets()), func(port string) bool {
		return strings.Contains(":"+port, ":"+number[1]+"/")
	})
}

// changedStartOnly returns the name of a setting that differs between two versions of a file, and that the file's server
// applies only at its start; "" for none.
func changedStartOnly(h *host.Host, file string, from, to host.Node) string {
	i := slices.IndexFunc(knownServers, func(s knownServer) bool { return s.dir != "" && host.Beneath(file, s.dir) })
	if i < 0 {
		return ""
	}
	before, knowsBefore := contentOf(h, file, from)
	after, knowsAfter := contentOf(h, file, to)
	if !knowsBefore || !knowsAfter {
		return ""
	}
	values := map[string][2]string{} // by setting, in both versions
	var names []string
	for version, text := range []string{before, after} {
		for _, match := range knownServers[i].startOnly().FindAllStringSubmatch(text, -1) {
			name := strings.ToLower(match[1])
			value := values[name]
			value[version] += strings.ToLower(strings.Join(strings.Fields(match[0]), "")) + "\n"
			values[name], names = value, appendNew(names, name)
		}
	}
	if at := slices.IndexFunc(names, func(name string) bool { return values[name][0] != values[name][1] }); at >= 0 {
		return names[at]
	}
	return ""
}
