// Package uses answers one question before golem removes something: who uses this account, path or package?
//
// account.go and paths.go have the entry points. texts.go reads units, cron jobs and configuration files. search.go
// finds the files of accounts, and disks.go the file systems that must not be accessed. scripts.go follows jobs into
// their shell scripts, and drop_ins.go finds the files that were added to a package's .d directories.
//
// No function fails or blocks for long. A location that cannot be searched counts as a use, so the resource is kept and
// the plan explains why. Results take the changes planned so far into account. The end-to-end tests are in e2e/inuse.
package uses

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/system/systemd"
)

// A Way says how an account, path or package is used, for example by a running process.
type Way int

const (
	Declared   Way = iota // by a glyph of any scroll
	Running               // by a process
	Owning                // as the owner or group of a file
	Named                 // in an ACL, a unit, a cron job or another text
	Unknown               // golem could not search a location
	Configured            // by a file added to the package's .d directory; prevents automatic removal, but causes no warning
)

// A Use is one reason why an account, path or package is still needed.
type Use struct {
	Way Way
	// Who names the dependent for a list, like "/srv/app". Why is a full clause, like "it owns /srv/app".
	Who, Why string
	// File and Unit are the dependent file and systemd unit, if any.
	File, Unit string
}

// Going describes the other changes that come with a resource's removal, so that they do not count as uses. Each field
// is optional.
type Going struct {
	// Since is when the resource was created, in nanoseconds. Older configuration files worked without it, and are ignored.
	Since int64
	// Has reports whether a path is also removed, or should be ignored.
	Has func(path string) bool
	// IsUnread reports whether a file stays, but is only read by programs that are being removed.
	IsUnread func(path string) bool
	// After returns a path's state after the removal, or false if the removal does not change the path.
	After func(path string) (host.Node, bool)
}

// Text joins the reasons of the first few uses.
func Text(all []Use) string {
	const few = 3
	var reasons []string
	for _, u := range all[:min(few, len(all))] {
		reasons = append(reasons, u.Why)
	}
	if len(all) > few {
		reasons = append(reasons, phrases.Counted(len(all)-few, "more use"))
	}
	return strings.Join(reasons, ", ")
}

// Warn adds a warning that t removes a resource which is still in use. It also marks the dependents as expected to
// break, so that their checks do not fail the run.
func Warn(t *port.Turn, thing string, all []Use) {
	t.Warnings = append(t.Warnings, Warnings(thing, all)...)
	for _, u := range all {
		t.Breaks = append(t.Breaks, slices.DeleteFunc([]string{u.File, u.Unit}, func(name string) bool { return name == "" })...)
	}
}

// Warnings returns a warning that the named resource is being removed while in use, or nil if no use calls for one.
// Unlike Warn, it does not exempt the dependents from health checks.
func Warnings(thing string, all []Use) []port.Warning {
	var reasons []string
	for _, u := range all {
		if u.Way != Configured {
			reasons = append(reasons, u.Why)
		}
	}
	if len(reasons) == 0 {
		return nil
	}
	return []port.Warning{{Message: fmt.Sprintf("%s goes although it is in use: %s. Change that first, or keep it.", thing, strings.Join(reasons, "; "))}}
}

// A view reads the host as it will be after the planned removal.
type view struct {
	w *port.World
	Going
	disks *disks
	dirs  map[string]bool // the directories that resolve has passed through
}

func newView(w *port.World, going Going) *view {
	w.Host.Trace.Lose(host.ErrText("a use may end at any time"))
	return &view{w, going, disksOf(w), map[string]bool{}}
}

// planned returns a path's state after the planned changes, or false if they do not affect the path.
func (v *view) planned(at string) (host.Node, bool) {
	if v.Has != nil && v.Has(at) {
		return host.Nothing(), true
	}
	if v.After != nil {
		if n, changes := v.After(at); changes {
			return n, true
		}
	}
	for _, dir := range host.Ancestors(at) {
		if n, changes := v.w.Planned(dir); changes && n.Type == host.Absent {
			return n, true
		}
	}
	return v.w.Planned(at)
}

func (v *view) willBeRemoved(at string) bool {
	n, changes := v.planned(at)
	return changes && n.Type == host.Absent
}

// isUndone reports whether the removal deletes a file or restores another version of it.
func (v *view) isUndone(at string) bool {
	if v.After != nil {
		if _, changes := v.After(at); changes {
			return true
		}
	}
	return v.willBeRemoved(at)
}

// unitFile returns the file that defines a service; "" for a transient or generated one.
func (v *view) unitFile(unit string) string {
	var files []string
	for _, dir := range host.UnitDirs {
		files = append(files, path.Join(dir, unit))
		if prefix, _, isInstance := strings.Cut(unit, "@"); isInstance {
			files = append(files, path.Join(dir, prefix+"@"+path.Ext(unit)))
		}
	}
	for _, at := range append(files, "/etc/init.d/"+strings.TrimSuffix(unit, ".service")) {
		if v.lstat(at).Type != host.Absent {
			return at
		}
	}
	return ""
}

// processes returns the running processes, except those of units that the plan stops or removes.
func (v *view) processes() []passwd.Process {
	all := port.Remember(v.w, "processes", func() []passwd.Process { return passwd.Processes(v.w.Host) })
	ends := map[string]bool{"": false}
	return slices.DeleteFunc(slices.Clone(all), func(p passwd.Process) bool {
		if _, known := ends[p.Unit]; !known {
			running, planned := systemd.Planned(v.w, p.Unit)
			file := v.unitFile(p.Unit)
			isStopped := planned && !running
			ends[p.Unit] = isStopped || (file != "" && v.isUndone(file))
		}
		return p.Zombie || ends[p.Unit]
	})
}

func processName(p passwd.Process) string {
	return fmt.Sprintf("process %d (%s)", p.PID, host.Quoted(p.Name))
}

// declared returns a Use if a glyph still manages the resource after this run.
func declared(w *port.World, sort, resource string) []Use {
	g := w.Declares(sort, resource)
	if g == nil || port.Absent(g.Attrs) {
		return nil
	}
	return []Use{{Way: Declared, Who: string(g.Key), Why: string(g.Key) + " manages it"}}
}
