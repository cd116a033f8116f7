// Package effect decides whether a changed file in /etc, or a certificate, takes effect.
//
// A plan asks a Forecast for the reloads that no trigger names (infer.go). It then feeds the Forecast its changes and triggers, and gets
// the harms to refuse (harms.go), and warnings where golem is in doubt. A run feeds them to a Monitor, which also reads the logs, file
// accesses and ports of the units that it starts or reloads. The journal keeps a list of Pending files, for golem status and for
// triggers that are added later.
//
// readers.go and includes.go find the services that read a file, and certificates.go those that name a certificate. verdicts.go asks
// package servers how a known server loads a change, with the files of view.go.
// subsystems.go has the parts of the base system that load files on request, like netplan. objections.go and
// refusals.go read what a server says about a reload. lockout.go finds the services that lose access to a path, tables.go Postfix's
// unbuilt tables, zones.go the zones that BIND has not loaded, and programs.go the services that run a replaced program. loading.go waits
// for the end of a reload, and language.go turns a log into English. settling.go ends the watch of a known server early.
//
// A source that cannot be read (no journald, no inotify, no root) yields no finding and no error, but the report names an unread log.
// The package never changes the host. The tests with real servers are in e2e/effect and e2e/servers.
//
// docs/effect.md has the usual findings. The package also finds systemd's system.conf without its reload, a removed sysctl
// line whose value the kernel keeps, a restored file that an undo's reload did not open, and a changed socket that systemd has
// closed. A change of a unit's dependencies alone needs no restart.
//
// Limits of the findings:
//
//   - A triggered command that looks like a reload, like rndc reload, is trusted. A reload by hand that bypasses systemd is
//     seen only if the server logs it to the journal, or replaces its workers.
//   - In tmpfiles.d, only the rules that create a path are judged. A .link file, or a sysctl that the kernel lacks, is not.
//   - inotify does not tell who opened a file. If ExecReload tests the file first, the file counts as loaded. With a stays_up
//     below one second, opened files are not judged.
//
// Limits of the logged errors:
//
//   - An error is old if the unit also logged it since its previous start or reload; after a restart, also at its previous
//     start. If the journal no longer has that start, an error is only quoted. So is a warning of deprecation.
//     A known server's refusal of a whole reload is never old.
//   - A translated log must come from gettext, and be readable: not Japanese in the locale C.
//   - A log file needs timestamps with a year, in local time or UTC. Otherwise each error in its last 256 KiB is old.
//   - Lines about a client's request are skipped. One that names a changed file must have an address or an HTTP method for that.
//   - Of a flood, the first few thousand lines are read. A line that may quote a file with secrets is withheld.
package effect

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/system/configtest"
	"golem/reconcilers/system/servers"
)

// The ways in which a service loads a file. A start counts as a restart.
const (
	reload  = "reload"
	restart = "restart"
)

// satisfies reports whether an action on a unit loads a file that needs a reload or a restart. A stopped unit will
// load the file at its next start.
func satisfies(action, needed string) bool {
	return action == needed || slices.Contains([]string{"start", "stop", restart, "try-restart"}, action)
}

// A Finding says that a change is not in effect.
type Finding struct {
	Key    string `json:"key"`
	Unit   string `json:"unit"`          // the service that reads the file; empty if another type of program does
	Reason string `json:"reason"`        // whole sentences, followed by Fix
	Fix    string `json:"fix,omitempty"` // a line for the scroll, or a command
	// Fails is true if the run that reports the finding, or golem status, exits 3. Otherwise golem is in doubt, the user has
	// left out the trigger, or a glyph has left.
	Fails bool `json:"-"`
	// IsInStatus is true if golem status finds the same by itself, for as long as it lasts.
	IsInStatus bool `json:"-"`
}

// isIgnored reports whether ignore_checks names a unit, a file, or a directory above the file.
func isIgnored(patterns []string, unit, file string) bool {
	for ; len(file) > 1; file = path.Dir(file) {
		if configtest.Matches(patterns, "effect:"+file) {
			return true
		}
	}
	return configtest.Matches(patterns, "effect:"+unit)
}

// groupByUnit splits a list by unit or subsystem, in the order of first mention.
func groupByUnit(all []Pending) (groups [][]Pending) {
	for _, p := range all {
		hasSameReader := func(g []Pending) bool { return g[0].Unit == p.Unit && g[0].commandSubsystem() == p.commandSubsystem() }
		if i := slices.IndexFunc(groups, hasSameReader); i >= 0 {
			groups[i] = append(groups[i], p)
		} else {
			groups = append(groups, []Pending{p})
		}
	}
	return groups
}

// neededAction returns the action that loads all of one unit's files.
func neededAction(files []Pending) string {
	if slices.ContainsFunc(files, func(p Pending) bool { return p.Needs == restart || p.advisesRestart }) {
		return restart
	}
	return reload
}

// needsReboot reports whether the files need a restart that would end the host's sessions.
func needsReboot(files []Pending) bool {
	name, _ := splitUnit(files[0].Unit)
	return neededAction(files) == restart && slices.Contains([]string{"dbus", "dbus-broker", "user"}, name)
}

// describe returns the warning that a unit has not loaded some files, with a systemctl command as the fix. The arguments
// of format are the unit, the files and "reload" or "restart".
func describe(files []Pending, format string) Finding {
	unit, action, subject := files[0].Unit, neededAction(files), andMore(host.Quoted(files[0].Path), len(files))
	if slices.ContainsFunc(files, func(p Pending) bool { return p.ReloadSkipped }) {
		format = "The reload of %[1]s did not open %[2]s: the service needs a restart, or does not use that file."
	}
	if !slices.ContainsFunc(files, Pending.isCertain) {
		format = strings.Replace(format, "%s reads", "%s may read", 1)
	}
	if files[0].IsProgram {
		format = "%[1]s still runs the old %[2]s."
	}
	command := []string{action, unit}
	if needsReboot(files) {
		command = []string{"reboot"}
	}
	f := Finding{
		Key: string(files[0].Key), Unit: unit, Reason: fmt.Sprintf(format, unit, subject, action),
		Fix: "systemctl " + host.CommandText(command), IsInStatus: true,
	}
	if i := slices.IndexFunc(files, func(p Pending) bool { return p.Objection != "" }); i >= 0 {
		f.Reason = fmt.Sprintf("%s needs a restart for the change of %s. It logged: %s.", unit, subject, strings.TrimSuffix(files[i].Objection, "."))
	}
	if why := whyNotUnasked(files); why != "" {
		f.Reason += " " + why
	}
	if i := slices.IndexFunc(files, func(p Pending) bool { return p.Obstacle != "" }); i >= 0 {
		f.Reason = fmt.Sprintf("%s has not loaded %s. %s. Correct that first.", unit, host.Quoted(files[i].Path), files[i].Obstacle)
	}
	if s := files[0].commandSubsystem(); s != nil {
		f.Reason, f.Fix = fmt.Sprintf("The change of %s takes effect only after %q.", subject, s.command), s.command
		f.Reason = strings.TrimSpace(f.Reason + " " + whyNotUnasked(files))
	}
	if s := files[0].subsystem(); s != nil && s.isNetwork {
		f.Reason += " The next boot would load it untested, so --confirm-within proves nothing."
	}
	return f
}

// whyNotUnasked returns the sentences that say why golem does not load a known server's files by itself, or "".
func whyNotUnasked(files []Pending) string {
	if i := slices.IndexFunc(files, func(p Pending) bool { return p.Setting != "" }); i >= 0 && files[i].BreaksReload {
		return fmt.Sprintf("A reload would fail, or break the server, because of the setting %q.", files[i].Setting)
	} else if i >= 0 {
		return fmt.Sprintf("A reload does not apply the setting %q.", files[i].Setting)
	}
	if i := slices.IndexFunc(files, func(p Pending) bool { return p.verdict.Need == servers.MayNeedStart }); i >= 0 {
		if v := files[i].verdict; v.Err != nil {
			return "golem could not ask the server whether a reload is enough: " + servers.Cause(v.Err) + "."
		}
		return fmt.Sprintf("golem does not know whether a reload applies the setting %q.", files[i].verdict.Setting)
	}
	if files[0].diesOfReload {
		return "A reload would end the server, since its socket unit has the port."
	}
	if price := files[0].verdict.price; price != nil && (price.Action != reload || neededAction(files) == reload) {
		return price.Sentence()
	}
	return ""
}

// andMore names a list by its first item and its length.
func andMore(first string, count int) string {
	if count == 1 {
		return first
	}
	return fmt.Sprintf("%s and %d more", first, count-1)
}

func hclList(items []string) string {
	var quoted []string
	for _, item := range items {
		quoted = append(quoted, strconv.Quote(item))
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}

// withFix completes a finding's reason with an instruction and its fix, and hides secrets.
func (f Finding) withFix(h *host.Host, instruction, fix string) Finding {
	f.Fix = h.Secrets.Redact(fix)
	f.Reason = strings.TrimSpace(h.Secrets.Redact(f.Reason+" "+instruction) + " " + f.Fix)
	return f
}
