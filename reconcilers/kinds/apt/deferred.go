package apt

import (
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/scrolls"
)

// A run may change an apt pin or source, or make an archive readable, before it installs a package. The plan then cannot
// know the package's version and dependencies, so they are resolved during the apply (port.World.Defer).

// NoteUnread records why apt cannot yet download the package lists of a declared repository, during planning.
func NoteUnread(w *port.World, key scrolls.Key, why error) { cacheOf(w).unread[key] = why }

// Unread returns why apt cannot yet download the package lists of a declared repository; nil if it can.
func Unread(w *port.World, key scrolls.Key) error { return cacheOf(w).unread[key] }

var (
	sourcePath = pattern.Of(`^/etc/apt/sources\.list(\.d/.+)?$`)
	pinPath    = pattern.Of(`^/etc/apt/preferences(\.d/.+)?$`)
	// choiceSetting matches the settings of apt.conf(5) that change which packages apt chooses.
	choiceSetting = pattern.Of(`(?i)Install-(Recommends|Suggests)|Default-Release|Architectures?\b|Phased-Updates|Solver`)
)

// configuresApt reports whether a glyph declares an apt repository, or a file of apt's configuration.
func configuresApt(g *scrolls.Glyph) bool {
	return g.Kind == "repository" || host.Beneath(port.Str(g.Attrs, "path"), aptget.ConfigDir)
}

// touchesApt reports whether a planned change modifies a file under /etc/apt.
func touchesApt(t *port.Turn) bool {
	return slices.ContainsFunc(append(slices.Clip(t.Touches), t.Resource), func(p string) bool { return host.Beneath(p, aptget.ConfigDir) })
}

// mayLearn reports whether a glyph above g in the scroll, like a new apt source, may make more packages or versions
// available. This is an estimate; Prepare checks again once the changes are ordered.
func (v view) mayLearn(g *scrolls.Glyph) bool {
	return !v.w.Applying && (aptget.ListsOf(v.w.Host).Failed != nil || slices.ContainsFunc(v.w.Above(g), func(above *scrolls.Glyph) bool {
		path := port.Str(above.Attrs, "path")
		isSourceOrPin := sourcePath().MatchString(path) || pinPath().MatchString(path)
		isDebFile := above.Kind == KindName && hasSource(above)
		return v.unread[above.Key] != nil || isSourceOrPin || isDebFile
	}))
}

// changesChoice reports whether a planned change, like a new pin, may make apt choose other versions than it simulated.
func changesChoice(t *port.Turn) bool {
	switch {
	case !touchesApt(t):
		return false
	case t.Sort != port.PathSort:
		return t.Deferred != nil // a repository matters only if the plan could not fetch its lists
	case sourcePath().MatchString(t.Resource), pinPath().MatchString(t.Resource):
		return true
	}
	r := t.Replacement
	rewritesAptConf := strings.HasPrefix(t.Resource, aptget.ConfigDir+"/apt.conf") && r != nil
	return rewritesAptConf && (choiceSetting().Match(r.From.Data) || choiceSetting().Match(r.To.Data))
}

// installsFile reports whether a planned change installs a .deb file. A vendor's .deb may add an apt source.
func installsFile(t *port.Turn) bool {
	own, ok := t.Work.(*turn)
	hasFile := ok && (own.from != nil || own.undownloaded != nil)
	return hasFile && own.installs()
}

// leaveToRun postpones choosing a package's version until the apply, if an earlier change like a new pin may affect
// the choice. It fails if the package is unavailable and no earlier change can fix that. Pass the planner's World: t.w
// is an older copy that does not know the order of the changes.
func (t *turn) leaveToRun(w *port.World, out *port.Turn) error {
	isSkipped := t.NoObserve && t.unchanged()
	wantsNewest := slices.ContainsFunc(t.Set, isLatest) || t.entersRelease()
	follows := wantsNewest && !t.w.RollsBack && !isSkipped
	if len(t.Set) == 0 || (!t.installs() && !follows) {
		return nil
	}
	failed := aptget.ListsOf(t.w.Host).Failed
	u := port.Unknown{Subject: "version", Err: t.lacks, Requires: true}
	if t.from != nil {
		u.Subject = "dependencies"
	}
	if failed != nil && (follows || t.lacks != nil) {
		u.Err = unavailable(failed, t.Set)
	} else if archive := t.unreadArchive(); archive != "" {
		u.Err = unavailable(&port.AttrError{Attr: "name", Summary: "Package is not available now", Err: host.ErrText(
			"the package " + t.Resource + " may come from " + string(archive) + ", which cannot be read. Fix that archive first")}, t.Set)
	}
	u.From = func(earlier *port.Turn) bool {
		mayFixUpdate := u.Err != nil && failed != nil && touchesApt(earlier)
		mayAddSource := t.lacks != nil && installsFile(earlier)
		return changesChoice(earlier) || mayFixUpdate || mayAddSource
	}
	if t.undownloaded != nil {
		u = port.Unknown{Subject: afterDownload, Err: t.lacks, From: t.undownloaded.MendedBy(w, t.Leaf)}
	}
	if err := w.Defer(out, u); err != nil {
		t.predict(t.Resource, t.want) // avoid follow-up errors in later glyphs
		t.open[t.Resource] = true
		return err
	}
	if out.Deferred != nil || !t.installs() {
		return nil
	}
	// An earlier installation, whose package list is unknown until the apply, may include this package's dependencies.
	return w.Defer(out, port.Unknown{Subject: u.Subject, From: func(earlier *port.Turn) bool {
		return earlier.Sort == port.PackageSort && earlier.Deferred != nil
	}})
}

// unreadArchive returns the key of an earlier, unreadable repository that might have the missing version, or "".
func (t *turn) unreadArchive() scrolls.Key {
	if t.lacks == nil {
		return ""
	}
	for _, above := range t.w.Above(t.Set[0]) {
		if t.unread[above.Key] != nil {
			return above.Key
		}
	}
	return ""
}

// isOpen reports whether t installs a package whose version or dependencies will only be known during the apply.
func (t *turn) isOpen() bool {
	isUnresolved := t.deferred != nil || t.lacks != nil
	return isUnresolved && !t.w.Applying && t.installs()
}

// leaveOpen builds a placeholder transaction when apt cannot simulate yet. It lists the requested packages without dependencies.
func (b *batch) leaveOpen() {
	const note = "apt chooses some dependencies only during the run. If it upgrades installed packages for them, those keep their new version."
	if !slices.Contains(b.w.Notes, note) {
		b.w.Notes = append(b.w.Notes, note)
	}
	b.tx.Open = true
	for _, t := range b.turns {
		if t.installs() {
			b.tx.Effects = append(b.tx.Effects, txn.Effect{Resource: t.Resource, From: t.now, To: t.want, Own: true})
		}
	}
}

// catchUp clears apt's cached results once the changes that a package waited for (d.After) are applied. It also runs
// apt-get update if they may have added or fixed a source.
func (v view) catchUp(d *port.Deferral) {
	l, last := aptget.ListsOf(v.w.Host), d.After[len(d.After)-1]
	if l.CaughtUp == last {
		return
	}
	l.CaughtUp = last
	l.Forget()
	mayAddSource := func(t *port.Turn) bool { return sourcePath().MatchString(t.Resource) || installsFile(t) }
	if d.Requires && (l.Failed != nil || slices.ContainsFunc(d.After, mayAddSource)) {
		l.Updated = false
		l.Failed = v.apt().Update() // an error fails only the packages that need the new lists
	}
}

// listsFailure returns the error of this run's apt-get update, or nil. After an error, it makes the next retry update again.
func (v view) listsFailure() error {
	l := aptget.ListsOf(v.w.Host)
	if l.Failed != nil {
		l.CaughtUp = nil
	}
	return l.Failed
}

// noPackage returns the error for a package that is still in no archive after the changes that might have provided it.
func (t *turn) noPackage() error {
	return &port.AttrError{Attr: "name", Summary: "Package is not available", Err: host.ErrText(
		"no archive has the package " + t.Resource + ", and " + phrases.AndList(t.deferred.Keys()) + " does not bring it. See that it is spelled right")}
}
