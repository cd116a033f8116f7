package effect

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/reconcilers/system/dpkg"
	"golem/scrolls"
)

// An Omitted is a restart or a command that a run does not trigger, because the run removes its glyph.
type Omitted struct {
	Trigger port.Trigger
	Key     scrolls.Key
	Unit    string   // the running unit; empty for a command
	Command string   // the command line; empty for a unit
	Argv    []string // the program and its arguments

	cannotRun bool // the run removes the program, or a file in its arguments
}

// An omission is a change that would have fired an omitted trigger.
type omission struct {
	change
	trigger *Omitted
}

// AddOmitted records a trigger that the run omits. Call it before AddTurn.
func (f *Forecast) AddOmitted(o Omitted) { f.omitted = append(f.omitted, &o) }

// addOmissions records the omitted triggers that watch a glyph which t changes.
func (l *timeline) addOmissions(t *port.Turn, at time.Duration) {
	if t.Step == nil {
		return
	}
	for _, o := range l.omitted {
		o.cannotRun = o.cannotRun || o.losesFile(t) || o.losesProgram(l.host, t)
		for _, part := range t.Step.Glyphs {
			if part.Key == o.Key || !triggers.Of(o.Trigger, nil).IsFiredBy(t.Step, part) {
				continue
			}
			c := change{path: string(part.Key), key: part.Key, step: t.Step, at: at}
			if r := t.Replacement; r != nil && t.Sort == port.PathSort && !r.From.SameContent(r.To) {
				c.path, c.from, c.to = t.Resource, version(r.From), version(r.To)
			}
			l.omissions = append(l.omissions, omission{c, o})
		}
	}
}

// losesFile reports whether t removes a file that the command names, also as in "hash:/etc/aliases".
func (o *Omitted) losesFile(t *port.Turn) bool {
	r := t.Replacement
	isRemoved := t.Acts && t.Sort == port.PathSort && r != nil && r.To.Type == host.Absent
	return isRemoved && slices.ContainsFunc(o.Argv, func(word string) bool { return word == t.Resource || strings.HasSuffix(word, ":"+t.Resource) })
}

// losesProgram reports whether t removes the package that ships the command's program.
func (o *Omitted) losesProgram(h *host.Host, t *port.Turn) bool {
	after, isPackage := t.Leaves.(dpkg.State)
	if len(o.Argv) == 0 || !isPackage || after.Installed() {
		return false
	}
	name, _, _ := strings.Cut(t.Resource, ":")
	files, _ := dpkg.Owners(h, []string{name}) // if the list is unreadable, the advice stays
	for _, dir := range []string{"", "/usr/bin/", "/usr/sbin/"} {
		if files[dir+o.Argv[0]] != "" {
			return true
		}
	}
	return false
}

// isOmitted reports whether the warning about an omitted trigger covers a changed file.
func (l *timeline) isOmitted(p Pending) bool {
	needsOwnAnswer := (p.change.cause == byNewGlyph || p.Setting != "") && p.isCertain()
	return !needsOwnAnswer && slices.ContainsFunc(l.omissions, func(o omission) bool {
		return o.path == p.Path && (o.trigger.Unit == "" || slices.Contains(p.candidates(), o.trigger.Unit))
	})
}

// omittedRestarts pairs each change with the unit that its omitted trigger would have restarted.
func (l *timeline) omittedRestarts() (all []Pending) {
	for _, o := range l.omissions {
		p := Pending{Key: o.key, Path: o.path, Unit: o.trigger.Unit, Needs: restart, At: o.at, Loaded: o.from, RemovedFrom: l.Lineage}
		if p.Unit != "" && !l.mayWait(p) && !slices.ContainsFunc(all, p.isSameFile) {
			all = append(all, p)
		}
	}
	return all
}

// omittedCommands returns a warning for each omitted command whose files change, unless the command can no longer run.
func (l *timeline) omittedCommands() (all []Finding) {
	for _, command := range l.omitted {
		i := slices.IndexFunc(l.omissions, func(o omission) bool { return o.trigger == command && !isIgnored(l.ignoredFor(o.key), "", o.path) })
		if command.Unit != "" || command.cannotRun || i < 0 {
			continue
		}
		reason := fmt.Sprintf("This command is removed from the scroll, so golem does not run it for the change of %s.", host.Quoted(l.omissions[i].path))
		all = append(all, Finding{Key: string(command.Key), Reason: reason}.withFix(l.host, "To load the change, run:", command.Command))
	}
	return all
}
