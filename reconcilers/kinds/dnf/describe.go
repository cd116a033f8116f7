package dnf

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/libdnf"
	"golem/reconcilers/system/systemd"
	"golem/state"
)

// dependenciesTitle is the plan's heading for the packages that come or go with the declared ones.
const dependenciesTitle = "Dependencies installed or removed"

const scriptletsNote = "golem does not watch the scriptlets of RPMs. Users and data that they make stay, also after an undo."

// acts reports whether the glyph's own package changes. Until dnf has answered, a want counts as a change.
func (t *turn) acts() bool { return !t.now.sameWithReasons(t.to) || (t.want != nil && t.tx == nil) }

// describe fills in the plan's entry and the step. It leaves the step nil if there is nothing to do or to record.
func (t *turn) describe(out *port.Turn) {
	wasPlanned := t.tx != nil || out.Deferred != nil
	was := out.Step
	if out.Begin(); out.ByProduct() && was != nil { // the engine has given the cleanup its scroll and leaf
		out.Step.Lineage, out.Step.Leaf = was.Lineage, was.Leaf
	}
	carriesWork := t.isLast && !t.tx.isEmpty()
	out.Acts, out.RunsPrograms = t.acts() || carriesWork, t.acts() || carriesWork
	out.Step.Inverse = host.Encode(&transaction{})
	if t.isLast {
		out.Step.Inverse = host.Encode(t.tx)
	}
	c := port.Change{Before: t.fields(t.now), After: t.fields(t.to), There: len(t.now) > 0}
	if t.isDropped() {
		t.describeRemoval(out, c)
		return
	}
	t.warnOfIncompleteRollback(out)
	old := out.OnlyLayer()
	c.Effect, c.Reason = t.effect(out)
	isRepair := wasPlanned && Kind.Same(old, t.glyph) // the engine needs the step, even if dnf finds nothing to do
	if !out.Judge(&Kind, old, t.glyph, t.acts() || isRepair, &c, port.JoinReasons(t.drift(), c.Reason)) {
		out.Step = nil
		return
	}
	movesToLatest := t.args.version == latest && t.want != nil && len(t.now) > 0
	switch {
	case c.Op == state.Repair && movesToLatest:
		c.Op, c.Drift, c.FollowsSource = state.Replace, false, true
	case c.Op == state.Repair:
		c.Cause = t.drift()
	case !t.acts() && len(t.now) > 0:
		c.Reason = "already installed (version " + t.now.text() + ")"
	}
	mayDowngrade := t.args.version != latest || t.undone.Name != ""
	if c.Effect == "upgrade" && t.tx == nil && c.Op != state.Repair && mayDowngrade {
		c.Verb = "change"
	}
	c.Reason = t.providerText() + c.Reason
	out.Declare(&Kind, old, t.glyph, c, t.acts())
	out.Step.After = out.NewRecord(recordOf(t.now), recordOf(t.to), out.NewLayer(t.glyph, t.acts() || (old != nil && old.Changed)))
}

// warnOfIncompleteRollback names the versions that a rollback leaves, although the undone steps installed them: a further
// kernel, or a package that provides the glyph's name.
func (t *turn) warnOfIncompleteRollback(out *port.Turn) {
	staying := t.undone.arriving().where(t.to.has)
	isOpen := t.want != nil && t.tx == nil
	wasMissing := len(t.undone.From.Packages) == 0 && t.providerText() == ""
	if len(staying) == 0 || isOpen || wasMissing {
		return
	}
	warning := port.Warning{Message: fmt.Sprintf("The rollback leaves %s %s installed, because the glyph allows it. Remove it with dnf remove %s.",
		t.name, staying.text(), strings.Join(staying.nevras(), " "))}
	if !slices.ContainsFunc(out.Warnings, func(had port.Warning) bool { return had.Message == warning.Message }) {
		out.Warnings = append(out.Warnings, warning)
	}
}

// providerText begins the reason if the package has another name than its glyph.
func (t *turn) providerText() string {
	if t.name == "" || strings.HasPrefix(t.args.name+".", t.name+".") {
		return ""
	}
	return t.name + " provides it: "
}

func (t *turn) describeRemoval(out *port.Turn, c port.Change) {
	switch c.Reason = t.providerText() + t.remark; {
	case !t.acts():
		c.Effect, c.After = port.EffectForget, nil
	case len(t.to) == 0:
		c.Effect = "remove"
	case t.to.same(t.now):
		c.Effect, c.Reason = port.EffectRestore, port.JoinReasons(c.Reason, reasonText(t.now, t.to))
	default:
		c.Effect = port.EffectRestore
	}
	if t.tx == nil { // only PlanBatch knows, and the engine orders the removal before that
		out.Acts, out.RunsPrograms = true, true
	}
	for key, g := range t.Drop {
		out.Undeclare(&Kind, key, g, c, t.acts())
	}
}

// effect returns the effect and the reason for a declared glyph.
func (t *turn) effect(out *port.Turn) (port.Effect, string) {
	isOpen := t.want != nil && t.tx == nil
	pending := ""
	if out.Deferred != nil {
		pending = out.Deferred.Text()
	}
	switch {
	case isOpen && len(t.now) == 0:
		return "install", pending
	case isOpen:
		return "upgrade", pending
	case !t.acts():
		return port.EffectRecord, ""
	case len(t.to) == 0:
		return "remove", "version " + t.now.text()
	case t.to.same(t.now):
		return "mark", reasonText(t.now, t.to)
	case len(t.now) == 0:
		return "install", "version " + t.to.text()
	case len(t.to) > 1:
		return "install", "version " + versionsText(t.now, t.to)
	case t.tx.changeOf(t.name).isDowngrade:
		return "downgrade", "version " + versionsText(t.now, t.to) + ", a downgrade"
	}
	return "upgrade", "version " + versionsText(t.now, t.to)
}

// drift says how the package differs from the state that golem left.
func (t *turn) drift() string {
	switch {
	case t.args.isAbsent:
		return "installed by hand"
	case len(t.now) == 0:
		return "removed by hand"
	case t.want == nil:
		return "it was marked as a dependency"
	case t.undone.Name != "":
		return "the earlier version comes back"
	case t.args.version == latest && t.want.Version == "":
		return "there may be a newer version"
	case t.args.version == latest:
		return "there is a newer version"
	}
	return "another version is installed"
}

func reasonText(from, to versions) string {
	return "its reason for installation: " + from[0].Reason + " → " + to[0].Reason
}

// versionsText describes a change of version. A name with several versions, like a kernel, may gain one and lose another.
func versionsText(from, to versions) string {
	if len(from) == 1 && len(to) == 1 {
		return from.text() + " → " + to.text()
	}
	var parts []string
	if arriving := to.without(from); len(arriving) > 0 {
		parts = append(parts, arriving.text()+" is added")
	}
	if leaving := from.without(to); len(leaving) > 0 {
		parts = append(parts, leaving.text()+" is removed")
	}
	return strings.Join(parts, ", ")
}

// returnText describes the return to a package's original versions.
func returnText(from, to versions) string {
	var parts []string
	if returning := to.without(from); len(returning) > 0 {
		parts = append(parts, "version "+returning.text()+" comes back")
	}
	isReplacement := len(from) == 1 && len(to) == 1
	if leaving := from.without(to); len(leaving) > 0 && !isReplacement {
		parts = append(parts, "version "+leaving.text()+" is removed")
	}
	return strings.Join(parts, ", ")
}

// fields returns a state as JSON output shows it.
func (t *turn) fields(v versions) map[string]any {
	if len(v) == 0 {
		return map[string]any{"package": t.args.name, "status": "not-installed"}
	}
	return map[string]any{"package": v[0].Name, "status": "installed", "version": v.text(), "reason": v[0].Reason}
}

// reporterOf returns the index of the turn under which the plan lists a package: its own, or else the first that acts.
func (b *batch) reporterOf(name string) int {
	if at := slices.IndexFunc(b.turns, func(t *turn) bool { return t.name == name }); at >= 0 {
		return at
	}
	return max(0, slices.IndexFunc(b.turns, func(t *turn) bool { return !t.now.same(t.to) }))
}

// describeTransaction adds the other packages, the keys and the warnings to the entry of the first turn that acts.
func (b *batch) describeTransaction() {
	out := b.outs[b.reporterOf("")]
	if len(out.Changes) == 0 {
		return
	}
	entry, lists := &out.Changes[0], map[string][]string{}
	for _, c := range b.tx.Changes {
		if b.turns[b.reporterOf(c.Name)].name != c.Name && c.movesFiles() {
			verb, text := b.describeOther(entry, c)
			lists[verb] = append(lists[verb], text)
		}
	}
	if (len(lists) > 0 || b.tx.changesSettings()) && port.Fields(entry.After) == nil {
		entry.After = map[string]any{}
	}
	for _, verb := range []string{"installs", "upgrades", "downgrades", "removes", "restores"} {
		if len(lists[verb]) == 0 {
			continue
		}
		port.Fields(entry.After)[verb] = lists[verb]
		text := "also " + verb + " " + strings.Join(lists[verb], ", ")
		if isListedApart := verb == "installs" || (verb == "removes" && !b.turns[0].isPresent()); isListedApart {
			entry.VerboseReason = port.JoinReasons(entry.VerboseReason, text)
		} else {
			entry.AddNote(text)
		}
	}
	b.describeKeys(entry)
	b.describeStreams(entry)
	if out.Deferred != nil {
		entry.AddNote(out.Deferred.Text())
	}
	for _, name := range slices.Sorted(maps.Keys(b.irreversible)) {
		owner := entry
		if own := b.outs[b.reporterOf(name)].Changes; len(own) > 0 {
			owner = &own[0]
		}
		owner.Irreversible = append(owner.Irreversible, b.irreversible[name]...)
	}
	warn(out, b.warnings)
	if len(b.tx.results()) > 0 {
		addNote(b.w, scriptletsNote)
	}
}

// describeOther returns the verb and the text for a package without a glyph in the batch. It lists a dependency in the entry.
func (b *batch) describeOther(entry *port.Change, c *change) (verb, text string) {
	from := c.From.Packages
	switch {
	case len(c.To) == 0:
		entry.Brings = append(entry.Brings, port.ByProduct{Title: dependenciesTitle, Name: c.Name, Op: state.Remove})
		return "removes", c.Name + " " + from.text()
	case len(from) == 0 && c.restores != nil:
		return "restores", c.Name + " " + c.To.text()
	case len(from) == 0:
		entry.Brings = append(entry.Brings, port.ByProduct{Title: dependenciesTitle, Name: c.Name, Op: state.Install})
		return "installs", c.Name + " " + c.To.text()
	case c.isDowngrade:
		return "downgrades", c.Name + " " + versionsText(from, c.To)
	case c.restores != nil:
		return "restores", c.Name + " " + versionsText(from, c.To)
	}
	return "upgrades", c.Name + " " + versionsText(from, c.To)
}

func keyText(k libdnf.Key) string {
	return fmt.Sprintf("the signing key 0x%s of %s, with the fingerprint %s, from %s", strings.ToUpper(k.ID), k.User, k.Fingerprint, k.URL)
}

func (b *batch) describeKeys(entry *port.Change) {
	for _, k := range b.tx.Imports {
		entry.AddNote("imports " + keyText(k))
		port.Fields(entry.After)["imports_keys"] = fingerprintsOf(b.tx.Imports)
	}
	for _, k := range b.tx.Drops {
		entry.AddNote(fmt.Sprintf("removes the signing key 0x%s of %s, which golem imported", strings.ToUpper(k.ID), k.User))
		port.Fields(entry.After)["removes_keys"] = fingerprintsOf(b.tx.Drops)
	}
}

// describeFilesAndUnits adds the backups, the edited files that rpm moves aside, and the units that stop or may restart.
func (b *batch) describeFilesAndUnits() error {
	all, err := surveyAll(b.ctx, b.w, b.tx)
	if err != nil {
		return err
	}
	for _, s := range all {
		at := b.reporterOf(s.Name)
		out := b.outs[at]
		for _, f := range s.displaced() {
			out.BacksUp = append(out.BacksUp, port.KeptNote(f.Path, f.Node, s.backupReason()))
		}
		for _, f := range s.movedAside() {
			out.Warnings = append(out.Warnings, port.Warning{Message: fmt.Sprintf(
				"%s is edited. If the new version of %s ships another one, rpm moves yours to %[1]s.rpmsave. To keep it in place, declare it as a file.", f.Path, s.Name)})
		}
		if paths := s.foundConfiguration(); len(paths) > 0 {
			out.Warnings = append(out.Warnings, port.Warning{Message: fmt.Sprintf(
				"The host already has %s, which the package %s ships, too. rpm may move yours aside, with the suffix .rpmorig. To keep one in place, declare it as a file.",
				phrases.AndList(paths), s.Name)})
		}
		systemd.Overwrites(b.w, s.taken...)
		out.Units = append(out.Units, s.unitEffects(b.w, b.turns[at].glyph.Key)...)
	}
	return nil
}

// foundConfiguration returns the paths of the files that rpm may move aside in a first installation.
func (s *survey) foundConfiguration() (paths []string) {
	if len(s.From.Packages) > 0 || s.restores != nil {
		return nil
	}
	for _, f := range s.sorted() {
		if f.role == config && f.isEdited() && !f.isManaged {
			paths = append(paths, f.Path)
		}
	}
	return paths
}
