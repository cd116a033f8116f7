package apt

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/apt/purge"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/scrolls"
	"golem/state"
)

// An inverse is the undo data that the journal stores for one package's change.
type inverse struct {
	Now dpkg.State `json:"now"`
	// Whole lists all package changes of the apt transaction. It is stored only with the last package, which is undone
	// first, so that interdependent packages are restored together.
	Whole []txn.Effect `json:"whole,omitempty"`
	// Purge is the purge mode for undoing a new installation.
	Purge purge.Mode `json:"purge,omitempty"`
	// Marks is apt's list of automatic packages before the change.
	Marks *replace.PathNode `json:"marks,omitempty"`
}

// An expectation is the intended result of one package's change, as the journal stores it.
type expectation struct {
	Want dpkg.State `json:"want"`
	// Effects lists all package changes of the apt transaction. It is stored only with the first package that needs apt.
	Effects []txn.Effect `json:"effects,omitempty"`
}

// encode stores the change's undo data and intended result in out.Step, as JSON for the journal.
func (t *turn) encode(out *port.Turn) {
	inv, exp := inverse{Now: t.now, Purge: cmp.Or(installMode(t.Set), purge.Auto), Marks: t.marks}, expectation{Want: t.want}
	if t.last {
		inv.Whole = t.tx.Effects
	}
	if t.leads {
		exp.Effects = t.tx.Effects
	}
	out.Step.Inverse, out.Step.Expect = host.Encode(inv), host.Encode(exp)
}

func decode(s *state.Step) (inv inverse, exp expectation, err error) {
	if err := json.Unmarshal(s.Inverse, &inv); err != nil {
		return inv, exp, fmt.Errorf("read the inverse of %s: %w", s.Resource, err)
	}
	if err := json.Unmarshal(s.Expect, &exp); err != nil {
		return inv, exp, fmt.Errorf("read the step on %s: %w", s.Resource, err)
	}
	return inv, exp, nil
}

// out converts the planned package change to the generic form that the planner uses for all kinds.
func (t *turn) out() *port.Turn {
	out := &port.Turn{Request: t.Request, Work: t}
	t.build(out)
	return out
}

// build writes the planned changes into the given Turn. It leaves its Step nil if there is nothing to journal.
func (t *turn) build(out *port.Turn) {
	before := out.Step
	out.Begin()
	if t.cleanup && before != nil { // keep the scroll and leaf that this cleanup was already assigned to
		out.Step.Lineage, out.Step.Leaf = before.Lineage, before.Leaf
	}
	out.Acts, out.RunsPrograms, out.Displaces = t.acts(), t.acts(), t.keeps
	out.Seen, out.Leaves, out.BacksUp = t.now, t.want, t.backsUp
	for _, key := range t.dropped() {
		if !t.Moves[key] { // a glyph that now resolves to another package is reported under that package
			t.addDropped(out, key)
		}
	}
	for _, g := range t.Set {
		t.addDeclared(out, g)
	}
	if len(out.Step.Glyphs) == 0 && len(t.Drop) == 0 && !t.cleanup {
		out.Step, out.Leaves = nil, t.now
		out.Acts, out.RunsPrograms = false, false
		return
	}
	t.addSideEffects(out)
	t.warnOfSudo(out)
	t.warnOfStayingPrograms(out)
	out.Step.After = t.after(out)
	t.encode(out)
}

func (t *turn) change() port.Change {
	return port.Change{
		Effect: t.effect, Reason: t.reason + t.orphansNote, VerboseReason: t.verboseReason, KeptData: t.keptData, Irreversible: t.irreversible,
		Before: stateView(t.Resource, t.now),
	}
}

// addDropped adds the plan entry for a glyph that was removed from the scroll.
func (t *turn) addDropped(out *port.Turn, key scrolls.Key) {
	if len(t.Set) > 0 {
		out.Supersede(&Kind, key, t.Drop[key], "another glyph replaces it")
		return
	}
	c := t.change()
	if t.acts() {
		c.After = stateView(t.Resource, t.want)
	}
	t.addSnap(&c)
	out.Undeclare(&Kind, key, t.Drop[key], c, t.acts())
}

// addDeclared adds the plan entry for a declared glyph.
func (t *turn) addDeclared(out *port.Turn, g *scrolls.Glyph) {
	c := t.change()
	c.After, c.There = stateView(t.Resource, t.want), t.now.Installed()
	t.addSnap(&c)
	old := t.replaced(g)
	if !out.Judge(&Kind, old, g, t.acts(), &c, t.drift()+"; "+t.reason) {
		return
	}
	if c.Drift && t.followsUpdates() {
		c.Op, c.Drift, c.Reason = state.Replace, false, t.reason
	}
	if c.Drift {
		c.Cause = t.drift()
	}
	if old == nil && !t.acts() && t.now.Installed() {
		c.Reason = "already installed (version " + t.now.Version + ")"
	}
	if namedBy(t.db, g) != t.Resource {
		c.Reason = strings.TrimSuffix(t.Resource+" provides it: "+c.Reason, ": ")
		if c.Cause != "" {
			c.Cause = t.Resource + " provides it: " + c.Cause
		}
	}
	out.Declare(&Kind, old, g, c, t.acts())
}

// replaced returns the journal's entry from when g was last applied, perhaps under another spelling of the name. It returns
// nil for a new glyph.
func (t *turn) replaced(g *scrolls.Glyph) *state.Layer {
	old := t.Layer(g.Key)
	if old == nil && namedBy(t.db, g) == t.Resource {
		for _, key := range t.dropped() {
			if l := t.Layer(key); l != nil && !t.Moves[key] {
				old = l
			}
		}
	}
	return old
}

// drift describes how the package differs from the state that golem left.
func (t *turn) drift() string {
	switch left := t.record.Left; {
	case !t.want.Installed() && !t.now.Installed():
		return "its configuration is there"
	case !t.want.Installed():
		return "installed by hand"
	case !t.now.Installed():
		return t.whyGone()
	case t.now.Version != t.want.Version && t.w.RollsBack:
		return "the revision had another version"
	case t.want.Version == "" && slices.ContainsFunc(t.Set, isLatest):
		return "there may be a newer version"
	case t.now.Version != t.want.Version && slices.ContainsFunc(t.Set, isLatest):
		return "there is a newer version"
	case t.now.Version != t.want.Version:
		return "another version is installed"
	case t.now.Auto != left.Auto:
		return "its auto/manual mark was changed"
	}
	return "its hold was changed"
}

// addSideEffects lists in the plan the other packages that apt also installs, upgrades, removes or restores.
func (t *turn) addSideEffects(out *port.Turn) {
	if t.tx == nil || len(out.Changes) == 0 {
		return
	}
	c := &out.Changes[0]
	if t.leads && t.tx.Open {
		c.Reason += "; what it depends on comes with it"
	}
	names := map[string][]string{}
	add := func(what, name string) { names[what] = append(names[what], name) }
	for _, e := range t.tx.Effects {
		if e.Own || !t.reportsEffectOn(e.Resource) {
			continue
		}
		switch entry := journaledOf(t.w, e.Resource); {
		case !e.To.Installed():
			add("removes", strings.TrimSpace(e.Resource+" "+e.From.Version))
		case !e.From.Installed() && entry.Found.Installed():
			add("restores", e.Resource+" "+e.To.Version)
		case !e.From.Installed():
			add("installs", e.Resource+" "+e.To.Version)
			c.Brings = append(c.Brings, port.ByProduct{Title: byProductsTitle, Name: e.Resource, Op: state.Install, Why: t.roleOf(e, t.hasManyNewPackages())})
		default:
			what := e.Resource + " " + e.From.Version + " → " + e.To.Version
			add("upgrades", what)
			c.Irreversible = append(slices.Clone(c.Irreversible), what+" comes with it and is not undone")
		}
	}
	for _, what := range []string{"installs", "upgrades", "removes", "restores"} {
		if len(names[what]) > 0 {
			if text := "also " + what + " " + strings.Join(names[what], ", "); what == "installs" {
				c.VerboseReason = port.JoinReasons(c.VerboseReason, text)
			} else {
				c.Reason += "; " + text
			}
			if port.Fields(c.After) == nil {
				c.After = map[string]any{}
			}
			port.Fields(c.After)[what] = names[what]
		}
	}
}

// reportsEffectOn reports whether t's plan entry mentions that apt also changes the given package. Normally, the
// transaction's first entry that needs apt lists all such side effects. The exception is a package that an upgrade
// installed as a replacement: it is listed under the declared package whose removal takes it along.
func (t *turn) reportsEffectOn(resource string) bool {
	if t.isFollower(resource) && !t.cleanup {
		return slices.Contains(t.followers, resource)
	}
	return t.leads
}

// after returns the package's journal record once the change is applied; nil if no glyph declares the package any more.
func (t *turn) after(out *port.Turn) *state.Record {
	layers := t.remaining()
	for _, g := range t.Set {
		at := slices.IndexFunc(layers, func(l state.Layer) bool { return l.Key == g.Key })
		if at < 0 {
			at = len(layers)
			layers = append(layers, out.NewLayer(g, t.record.inherited))
		}
		layers[at].Glyph = g
		layers[at].Changed = layers[at].Changed || t.acts() || t.record.inherited
	}
	if len(layers) == 0 {
		return nil
	}
	for i := range layers { // mark every glyph, so that removing the last one undoes the changes made for any of them
		layers[i].Changed = layers[i].Changed || t.record.changed()
	}
	left := t.record.trace
	left.Left, left.HoldsVersion = t.want, t.holdsVersion
	if t.from != nil && t.installs() {
		left.Debs = map[string]txn.Deb{t.want.Version: t.from.Deb}
		if found := t.record.found; found != nil && found.Installed() {
			if d, kept := t.record.Debs[found.Version]; kept && found.Version != t.want.Version {
				left.Debs[found.Version] = d
			}
		}
	}
	return out.NewRecord(t.record.found, left, layers...)
}
