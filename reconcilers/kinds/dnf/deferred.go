package dnf

import (
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/libdnf"
)

// The things that a plan may leave to the run.
const (
	versionSubject = "version"
	keySubject     = "signing key"
)

const commandSort = "command"

const openNote = "dnf resolves some packages only during the run. golem then imports the keys that their repositories name, if it needs them. " +
	"It warns if it cannot keep a copy of a version that it replaces."

func configuresDnf(path string) bool {
	return host.Beneath(path, libdnf.SettingsDir) || host.Beneath(path, libdnf.RepositoryDir)
}

// changesChoice reports whether a change may alter dnf's answer in a way that the solver cannot preview. Any command may.
func changesChoice(earlier *port.Turn) bool {
	switch t, isOwn := earlier.Work.(*turn); {
	case isOwn:
		bringsSettings := func(c *change) bool {
			return slices.ContainsFunc(c.contents, func(f libdnf.File) bool { return configuresDnf(f.Path) })
		}
		return hasUnknownPackages(earlier) || (t.tx != nil && slices.ContainsFunc(t.tx.Changes, bringsSettings))
	case earlier.Sort == port.PathSort:
		return host.Beneath(earlier.Resource, libdnf.SettingsDir) || (configuresDnf(earlier.Resource) && earlier.Deferred != nil)
	}
	return earlier.Sort == commandSort || configuresDnf(earlier.Resource) || slices.ContainsFunc(earlier.Touches, configuresDnf)
}

func hasUnknownPackages(t *port.Turn) bool {
	return t.Sort == Sort && t.Deferred != nil && t.Deferred.Subject == versionSubject
}

// mayProvide returns the test for the earlier changes that may write or serve a key.
func mayProvide(url string) func(earlier *port.Turn) bool {
	return func(earlier *port.Turn) bool {
		writesPath := earlier.Sort == port.PathSort && strings.HasSuffix(url, earlier.Resource)
		return writesPath || earlier.RunsPrograms || earlier.Sort == port.ArchiveSort
	}
}

// markDeferred lets the run resolve the transaction again if an earlier change of the plan matters. It reports whether one does.
func (b *batch) markDeferred(subject string, matters func(earlier *port.Turn) bool) bool {
	from := func(earlier *port.Turn) bool { return !slices.Contains(b.outs, earlier) && matters(earlier) }
	if b.w.Applying || b.isCleanup() || !slices.ContainsFunc(b.w.Earlier, from) {
		return false
	}
	for _, out := range b.outs {
		_ = b.w.Defer(out, port.Unknown{Subject: subject, From: from}) // the error is Unknown.Err
	}
	return true
}

func (b *batch) isCleanup() bool { return len(b.outs) == 0 || b.outs[0].ByProduct() }

// expectsNoLock reports whether the batch is a plan's cleanup, and the removal of a glyph before it may lift a lock.
func (b *batch) expectsNoLock() bool {
	mayLiftLock := func(earlier *port.Turn) bool { return earlier.Removes() && changesChoice(earlier) }
	return !b.w.Applying && b.isCleanup() && slices.ContainsFunc(b.w.Earlier, mayLiftLock)
}

// leaveOpen is markDeferred for a transaction of which the plan can show nothing.
func (b *batch) leaveOpen(matters func(earlier *port.Turn) bool) bool {
	if b.isOpen = b.markDeferred(versionSubject, matters); b.isOpen {
		for i, t := range b.turns {
			t.describe(b.outs[i])
		}
		addNote(b.w, openNote)
	}
	return b.isOpen
}

// deferRestore defers a removal or a return to earlier versions if it may turn out otherwise. It reports whether it did.
func (b *batch) deferRestore(request libdnf.Request, a *answer) bool {
	dependsOnSettings := len(request.Returning)+len(a.Excluded) > 0
	return b.markDeferred(versionSubject, func(earlier *port.Turn) bool {
		return hasUnknownPackages(earlier) || (dependsOnSettings && changesChoice(earlier))
	})
}

func (b *batch) wasDeferred() bool {
	return slices.ContainsFunc(b.turns, func(t *turn) bool { return t.PlannedDeferral() != nil })
}

// noteUnplanned gives the report the bad news that a deferred plan did not have.
func (b *batch) noteUnplanned() {
	restoresVersion := func(c *change) bool { return len(c.arriving()) > 0 }
	b.tx.isUnplanned = b.wasDeferred() || (b.isCleanup() && slices.ContainsFunc(b.tx.Changes, restoresVersion))
	if !b.wasDeferred() {
		return
	}
	b.tx.unplanned = b.warnings
	for _, name := range slices.Sorted(maps.Keys(b.irreversible)) {
		for _, text := range b.irreversible[name] {
			b.tx.unplanned = append(b.tx.unplanned, "Cannot be undone: "+text+".")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(b.stays)) {
		isDropped := slices.ContainsFunc(b.turns, func(t *turn) bool { return t.isDropped() && t.name == name })
		if isDropped && b.originals.entries[name] != nil {
			b.tx.unplanned = append(b.tx.unplanned, "The package "+name+" stays as it is for now: "+b.stays[name]+".")
		}
	}
}
