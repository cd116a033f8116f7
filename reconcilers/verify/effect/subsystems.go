package effect

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/reconcilers/system/apparmor"
	"golem/reconcilers/system/servers"
	"golem/reconcilers/system/unitfiles"
	"golem/scrolls"
)

const networkd = "systemd-networkd.service"

// A subsystem is a part of the base system that loads its files only on request.
type subsystem struct {
	name  string // the label of the suggested command block
	files func() *regexp.Regexp
	// unit counts as the files' reader while it is active. Otherwise command loads them, if the host has program.
	unit, needs      string
	program, command string
	// loaders matches the command lines that load the files.
	loaders   func() *regexp.Regexp
	isNetwork bool
	// unasked is set if golem loads the files without a trigger.
	unasked *loader

	// Each subsystem has one of these two ways to see that anybody has loaded a file; see subsystem_state.go.
	matches     func(h *host.Host, file, text string) bool
	loadedAfter func(ctx context.Context, h *host.Host, at time.Duration) bool
}

// A loader is a command that golem runs unasked, since it costs no client anything.
type loader struct {
	argv []string
	dir  string // has all the files that the command loads
	// mistakeIn returns the reason why the command must not load a file's text, or "".
	mistakeIn func(text string) string
	// price returns the loss that the command would cause now, or nil.
	price func(rootfs.Root) *servers.Price
}

// runLoader is the action of a Need for a subsystem's loader.
const runLoader = "run"

// LoaderGlyph returns the command for a Need with the action "run". program is the Need's only unit.
func LoaderGlyph(program string) *scrolls.Glyph {
	var l loader
	if at := slices.IndexFunc(subsystems, func(s *subsystem) bool { return s.program == program && s.unasked != nil }); at >= 0 {
		l = *subsystems[at].unasked
	}
	return triggers.LoaderGlyph(program, l.argv, l.dir)
}

var sysctlFile = pattern.Of(`^/etc/sysctl(\.d/[^/]+)?\.conf$`)

var subsystems = []*subsystem{
	{
		name: "networkd", files: pattern.Of(`^/etc/systemd/network/[^/]+\.(network|netdev)(\.d/[^/]+\.conf)?$`), isNetwork: true,
		unit: networkd, needs: reload,
		loaders: pattern.Of(`\bnetworkctl reload|\bnetplan apply`), loadedAfter: networkdLoadedAfter,
	},
	{
		name: "ifupdown", files: pattern.Of(`^/etc/network/interfaces(\.d/[^/]+)?$`), isNetwork: true,
		unit: "networking.service", needs: restart, program: "ifup", command: "systemctl restart networking.service",
		loaders: pattern.Of(`\bif(up|reload)\b|restart networking|networking restart`), loadedAfter: ifupRanAfter,
	},
	{
		name: "netplan", files: pattern.Of(`^/etc/netplan/[^/]+\.yaml$`), isNetwork: true,
		program: "netplan", command: "netplan apply",
		loaders: pattern.Of(`\bnetplan (\S+ )?(apply|try)`), loadedAfter: netplanAppliedAfter,
	},
	{
		name: "sysctl", files: sysctlFile,
		unit: "systemd-sysctl.service", needs: restart, program: "systemctl", command: "systemctl restart systemd-sysctl.service",
		loaders: pattern.Of(`\bsysctl .*(--system|--load|-\w*p)|systemd-sysctl|restart procps`), matches: kernelHasValues,
	},
	{
		name: "tmpfiles", files: pattern.Of(`^/etc/tmpfiles\.d/[^/]+\.conf$`),
		program: "systemd-tmpfiles", command: "systemd-tmpfiles --create",
		loaders: pattern.Of(`systemd-tmpfiles .*--create`), matches: tmpfilesExist,
	},
	{
		name: "systemd-settings", files: pattern.Of(`^/etc/systemd/system\.conf(\.d/[^/]+\.conf)?$`),
		program: "systemctl", command: "systemctl daemon-reexec",
		loaders: pattern.Of(`daemon-re(exec|load)`), loadedAfter: systemdReloadedAfter,
	},
	{
		name: "apparmor", files: pattern.Of(`^` + apparmor.Dir + `/([^/.][^/]*|(local|abstractions|tunables)/.+)$`),
		unit: "apparmor.service", needs: reload,
		loaders: pattern.Of(`apparmor_parser|\baa-(enforce|complain|disable)|re(load|start) apparmor`), loadedAfter: profileLoadedAfter,
	},
	{
		name: "ca-certificates", files: pattern.Of(`^` + caDir + `/.+\.crt$`),
		program: "update-ca-certificates", command: "update-ca-certificates",
		loaders: pattern.Of(`update-ca-certificates`), matches: bundleMatches, unasked: authoritiesLoader,
	},
}

// subsystemOf returns the subsystem that reads a file, or nil.
func subsystemOf(file string) *subsystem {
	for _, s := range subsystems {
		if s.files().MatchString(file) {
			return s
		}
	}
	return nil
}

// readers returns the subsystem's active unit. Without one, it returns a reader with no name if a command can load the files.
func (s *subsystem) readers(x *readerIndex) []reader {
	if active := x.filter(func(u *service) bool { return u.ID == s.unit }); len(active) > 0 {
		return []reader{{service: active[0], needs: s.needs, isCertain: true}}
	}
	if s.program == "" || rootfs.Root(x.host.Root).Program(s.program) == "" {
		return nil
	}
	return []reader{{service: &service{Unit: &unitfiles.Unit{}}, needs: restart, isCertain: true}}
}

// hasLoaded reports whether the host shows that a changed file is in effect.
func (s *subsystem) hasLoaded(ctx context.Context, h *host.Host, p Pending) bool {
	if s.matches != nil {
		return s.matches(h, p.Path, rootfs.Root(h.Root).Read(p.Path))
	}
	return s.loadedAfter(ctx, h, p.At)
}

// A command is a command glyph that the run executes. It may load a subsystem's files, like `netplan apply`, or build a table.
type command struct {
	line    string
	at      time.Duration
	trigger triggers.Watch
}

// addCommand records a glyph if it has a command line.
func (l *timeline) addCommand(g *scrolls.Glyph, at time.Duration) {
	if line := strings.Join(port.Strings(g.Attrs, "run"), " "); line != "" {
		l.commands = append(l.commands, command{line, at, triggers.OfCommand(g)})
	}
}

// isLoadedBySubsystem reports whether the run has a subsystem load a changed file, by a command or by starting its unit.
func (l *timeline) isLoadedBySubsystem(p Pending) bool {
	s := p.subsystem()
	if s == nil {
		return false
	}
	loads := func(c command) bool {
		return s.loaders().MatchString(c.line) && (c.at > p.At || c.trigger.CoversFile(p.Key, p.Path))
	}
	starts := func(a action) bool { return a.unit == s.unit && a.at > p.At && satisfies(a.verb, restart) }
	return slices.ContainsFunc(l.commands, loads) || slices.ContainsFunc(l.actions, starts)
}

// commandBlock returns the block that makes a scroll load the files that match a triggered_by line.
func (s *subsystem) commandBlock(triggeredBy string) string {
	argv := hclList(strings.Fields(s.command))
	return fmt.Sprintf("command %q {\n  run          = %s\n  undo         = %[2]s\n  %s\n}", s.name, argv, triggeredBy)
}
