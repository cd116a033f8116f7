package effect

import (
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/system/servers"
)

// isRefusalIn reports whether the line says that a server runs without its new configuration.
func (l logLine) isRefusalIn(log servers.Log) bool {
	return log.Refuses != nil && l.isError(nil) && log.Refuses().MatchString(l.words())
}

// refusalIn returns the pattern by which an error of a watched unit fails its leaf, or "". A server that skips a part of
// its configuration at its start has refused no reload.
func (u *watch) refusalIn(root rootfs.Root, l logLine) string {
	log := servers.OfUnit(u.unit).Log
	mayHaveSkipped := u.verb == reload && log.Skips != nil
	switch {
	case u.verb != "start" && l.isRefusalIn(log) && !u.hasBoundSince(root, l):
		return log.Refuses().String()
	case mayHaveSkipped && log.Skips().MatchString(l.words()) && !u.hasPortOf(root, l):
		return log.Skips().String()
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
