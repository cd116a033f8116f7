package effect

import (
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
)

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
	i := slices.IndexFunc(knownServers, func(s knownServer) bool { return s.startOnly != nil && s.hasInDir(file) })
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
