package effect

import (
	"slices"
	"strings"
	"time"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/reconcilers/system/apparmor"
	"golem/reconcilers/system/servers"
	"golem/scrolls"
	"golem/state"
)

// A change is a file that a run writes or removes, and that a service may read; see mayBeRead.
type change struct {
	path      string
	key       scrolls.Key
	step      *state.Step
	at        time.Duration
	from, to  string // versions of the content; empty if a command changes the file
	isWritten bool   // golem itself writes the file or link
	leaf      string
	cause     cause
	// editedAt is the time of the hand edit that a repair undoes.
	editedAt time.Time
	// replacement has both versions; nil if a command changes the file, or if the content is known only during the run.
	replacement *replace.Replacement
}

// A cause is the reason for a change.
type cause int

const (
	byRepair cause = iota
	byNewGlyph
	byRemoval
)

// unknownVersion stands for a content that is known only during the run.
const unknownVersion = "unknown"

// newChange returns the change of t's resource, without its versions.
func newChange(t *port.Turn, at time.Duration) change {
	c := change{path: t.Resource, key: changedKey(t), step: t.Step, at: at, leaf: t.Leaf}
	switch {
	case t.CreatesOrChanges(c.key):
		c.cause = byNewGlyph
	case t.Drop[c.key] != nil:
		c.cause = byRemoval
	}
	return c
}

// version identifies the content of a file or link.
func version(n host.Node) string { return string(n.Type) + ":" + n.Hash + string(n.Target) }

// changesOf returns the files whose content the planned change t modifies.
func changesOf(t *port.Turn, at time.Duration) (all []change) {
	if t.Step == nil || len(t.Step.Glyphs) == 0 {
		return nil
	}
	c, r := newChange(t, at), t.Replacement
	if t.Deferred != nil && t.Sort == port.PathSort {
		c.to, c.isWritten = unknownVersion, true
		if triggers.WritesOneFile(c.key.Kind()) && mayBeRead(c.path) {
			return []change{c}
		}
	}
	if !t.Acts {
		return nil
	}
	isSettingsFile := isSettingsTurn(t) && r.From.Type != host.Dir && r.To.Type != host.Dir
	if isSettingsFile && !r.From.SameContent(r.To) {
		c.from, c.to, c.isWritten, c.replacement = version(r.From), version(r.To), r.To.Type != host.Absent, r
		if c.cause == byRepair && r.From.Mtime != 0 {
			c.editedAt = time.Unix(0, r.From.Mtime)
		}
		return []change{c}
	}
	for _, c.path = range slices.Compact(slices.Sorted(slices.Values(t.Touches))) {
		if c.key.Kind() == "command" && host.Beneath(c.path, "/etc") {
			all = append(all, c)
		}
	}
	return all
}

func isSettingsTurn(t *port.Turn) bool {
	return t.Sort == port.PathSort && t.Replacement != nil && mayBeRead(t.Resource)
}

// settingsElsewhere matches the files outside /etc that settings may include, or that may be a unit's environment.
var settingsElsewhere = pattern.Of(`(\.conf|[./]env(ironment)?)$`)

// mayBeRead reports whether golem looks for the services that read a file.
func mayBeRead(file string) bool {
	isAuthority := host.Beneath(file, caDir) && subsystemOf(file) != nil
	mayBeIncluded := settingsElsewhere().MatchString(file) || isZoneFile(file) || isSocketFile(file)
	isForTLS := isAuthority || isCertificate(file)
	return host.Beneath(file, "/etc") || isForTLS || mayBeIncluded
}

// changedKey picks the glyph to name in a warning about t. It prefers a changed glyph that stays declared.
func changedKey(t *port.Turn) scrolls.Key {
	key := t.Step.Glyphs[0].Key
	for _, part := range t.Step.Glyphs {
		if part.Changed && part.New != nil {
			return part.Key
		}
		if part.Changed {
			key = part.Key
		}
	}
	return key
}

// An action is a start, stop, restart or reload of a unit.
type action struct {
	verb, unit string
	at         time.Duration
}

// A timeline orders a run's file changes and systemctl actions: by a counter in a plan, by the monotonic clock in an apply.
type timeline struct {
	Run
	host   *host.Host
	world  *port.World
	ignore []string // the patterns of ignore_checks for the whole run
	// writtenTriggers has the triggers of the scroll, also those of the glyphs that the run leaves out.
	writtenTriggers []WrittenTrigger
	isRun           bool // false for a plan
	changes         []change
	actions         []action
	omitted         []*Omitted
	omissions       []omission
	// handlers holds the triggered_by lists of commands that reload a server themselves, like `rndc reload`.
	handlers []triggers.Watch
	// needsNoRestart has the changed unit files that a daemon-reload puts into effect.
	needsNoRestart map[string]bool
	// onlyComments has the changed files whose versions differ only in comments and empty lines.
	onlyComments map[string]bool
	verdicts     map[fileOfUnit]verdict
	// inferred has the files for which the plan has an inferred trigger.
	inferred map[fileOfUnit]bool
	// judgedInRun has the changed files whose new content the plan lacks.
	judgedInRun map[string]bool
	index       *readerIndex // nil until needed

	commands     []command
	written      []written
	blobs        host.Blobs
	sysctlBefore map[string]string // the text that each written sysctl file had before the run
	mayGainFiles bool              // true in a plan whose programs may create files that it does not know

	permissions []permissionChange
	// granted has the paths whose ACLs an access glyph changes. mayChangeIdentities is true if a restarted service may get
	// another user or other groups.
	granted             []string
	mayChangeIdentities bool
}

func (l *timeline) readers() *readerIndex {
	if l.index == nil {
		l.index = newReaderIndex(l.host, activeUnits(l.host, "*.service"))
	}
	return l.index
}

// reloadCommand matches commands like `rndc reload`, `supervisorctl update` and `nft -f FILE`.
var reloadCommand = pattern.Of(`(?i)reload|restart|reread|reconfig|graceful|\bkill|\bpkill|ctl update|\bnft -f`)

// addHandler records the triggers of a command that looks like a reload. The files that trigger it then count as loaded.
func (l *timeline) addHandler(g *scrolls.Glyph, argument string) {
	line := strings.Join(port.Strings(g.Attrs, argument), " ")
	isVerifiable := l.isRun && strings.Contains(line, "systemctl re")
	if line != "" && reloadCommand().MatchString(line) && !isVerifiable {
		l.handlers = append(l.handlers, triggers.OfCommand(g))
	}
}

// addChanges records the files that t changes, and the reload commands that it runs, also as an undo.
func (l *timeline) addChanges(t *port.Turn, at time.Duration) {
	l.changes = append(l.changes, changesOf(t, at)...)
	if !t.Acts {
		return
	}
	l.addOmissions(t, at)
	l.addWritten(t)
	l.addPermissions(t, at)
	for _, g := range t.Set {
		l.addHandler(g, "run")
		l.addCommand(g, at)
	}
	for _, g := range t.Drop {
		l.addHandler(g, "undo")
		l.addCommand(g, 0) // a triggered command that goes is undone, runs again, or gets a warning of its own
	}
}

// isLoaded reports whether the run reloads, restarts or stops a file's service after changing the file.
func (l *timeline) isLoaded(p Pending) bool {
	loads := func(a action) bool {
		isInTime := a.at > p.At || a.verb == "stop"
		return isInTime && slices.Contains(p.candidates(), a.unit) && satisfies(a.verb, p.Needs)
	}
	return slices.ContainsFunc(l.actions, loads) || l.isLoadedBySubsystem(p) ||
		slices.ContainsFunc(l.handlers, func(t triggers.Watch) bool { return t.CoversFile(p.Key, p.Path) })
}

// pendingFiles pairs each changed file with each service that reads it, whether or not the service has loaded it. It
// omits a file that was changed back to the version that the service has loaded. The argument has the pairs from
// previous runs.
func (l *timeline) pendingFiles(earlier []Pending) (all []Pending) {
	omitted := l.omittedRestarts()
	if len(l.changes) == 0 || (len(l.readers().services) == 0 && !l.changesSocket()) {
		return omitted
	}
	first, last := map[string]change{}, map[string]change{}
	for i, c := range l.changes {
		older := l.changes[len(l.changes)-1-i]
		first[older.path], last[c.path] = older, c
	}
	for _, c := range l.changes {
		isUnloaded := !c.isWritten && apparmor.IsProfileFile(c.path) // golem itself unloads a removed profile
		if c != last[c.path] || l.needsNoRestart[c.path] || isUnloaded {
			continue
		}
		all = append(all, l.pendingOf(c, first[c.path].from, l.readersOf(c), earlier)...)
	}
	hasOwnAnswer := func(o Pending) bool {
		return slices.ContainsFunc(all, func(p Pending) bool { return p.Path == o.Path && slices.Contains(p.units(), o.Unit) })
	}
	return append(slices.DeleteFunc(omitted, hasOwnAnswer), all...)
}

// pendingOf is unloadedBy without the changes that may wait, and without those that the warning of an omitted trigger covers.
func (l *timeline) pendingOf(c change, before string, readers []reader, earlier []Pending) []Pending {
	return slices.DeleteFunc(l.unloadedBy(c, before, readers, earlier), func(p Pending) bool { return l.mayWait(p) || l.isOmitted(p) })
}

// unloadedBy returns a Pending for each reader that runs with another version of the file. before is the version at the
// start of the run.
func (l *timeline) unloadedBy(c change, before string, readers []reader, earlier []Pending) (all []Pending) {
	for _, r := range readers {
		p := l.withVerdict(newPending(c, r, readers))
		p.Loaded = before
		if p.change.cause == byRemoval {
			p.RemovedFrom = l.Lineage
		}
		at := slices.IndexFunc(earlier, p.isSameFile)
		if at >= 0 {
			p.Loaded = earlier[at].Loaded
		}
		isRestored := c.to != "" && c.to == p.Loaded
		awaitsRestart := at >= 0 && earlier[at].Needs == restart
		hasHadNoReload := at >= 0 && (earlier[at].ReloadSkipped || earlier[at].BreaksReload)
		mayBePartlyLoaded := awaitsRestart && r.needs == reload && !hasHadNoReload
		if isRestored && mayBePartlyLoaded { // a reload has taken all but the settings that need a restart
			isRestored, p = false, p.needingReload()
			p.Loaded = ""
		}
		isEditedSinceStart := at < 0 && r.ID != "" && !c.editedAt.IsZero() && c.editedAt.After(startTimeOf(l.host, r.ID))
		if isEditedSinceStart && p.Setting != "" && r.needs == reload { // the server may have reloaded the rest of that edit
			p = p.needingReload()
		}
		hasMissedEdit := (isEditedSinceStart && p.Needs == restart) || (at < 0 && p.verdict.missedEdit)
		changesOnlyComments := l.onlyComments[c.path] && servers.OfUnit(r.ID).Settings != ""
		reloadsHarmlessly := p.verdict.price == nil && l.unaskedAction(p) == reload
		changesNoSetting := at < 0 && changesOnlyComments && !reloadsHarmlessly
		isByOwnTool := c.to == "" && !r.hasProcess // a command like `ufw allow` also applies its change
		isUnchanged := isRestored || hasMissedEdit || isByOwnTool
		if !isUnchanged && !changesNoSetting {
			all = append(all, p)
		}
	}
	return all
}

// ignoredFor returns the patterns of ignore_checks that hold for a glyph.
func (l *timeline) ignoredFor(key scrolls.Key) []string {
	return slices.Concat(l.ignore, l.Ignored(key))
}

// mayWait reports whether ignore_checks says that a change need not be in effect.
func (l *timeline) mayWait(p Pending) bool { return p.isIgnored(l.ignoredFor(p.Key)) }
