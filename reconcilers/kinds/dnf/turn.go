package dnf

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/libdnf"
	"golem/reconcilers/system/rpm"
	"golem/scrolls"
)

// Reconciler implements port.Reconciler for RPMs.
type Reconciler struct{}

// A record is a glyph's package in the journal's Found and After. No undo reads it; see original.
type record struct {
	Package string `json:"package,omitempty"`
	Left    struct {
		Version string `json:"version,omitempty"`
		Reason  string `json:"reason,omitempty"`
	} `json:"left"`
}

func recordOf(v versions) (r record) {
	if len(v) > 0 {
		r.Package, r.Left.Version, r.Left.Reason = v[0].Name, v.text(), v[0].Reason
	}
	return r
}

// TellFound is a part of the port.ResourceType.
func (Reconciler) TellFound(found json.RawMessage) string {
	var r record
	switch {
	case json.Unmarshal(found, &r) != nil:
		return "something this golem cannot read"
	case r.Package == "":
		return "not installed"
	}
	return "version " + r.Left.Version + ", reason " + r.Left.Reason
}

// A sight is a package's observed state.
type sight string

// Same implements port.Sight.
func (s sight) Same(other any) bool { return other == s }

// A turn is the planned change for one glyph. Turn guesses the result, and PlanBatch replaces the guess with dnf's.
type turn struct {
	port.Request
	glyph *scrolls.Glyph
	args  arguments
	left  record
	// name is the real package. It is "" while none is installed or chosen.
	name string
	// now and to have only the versions that the glyph means.
	now, to versions
	// want is set if dnf must install a package or a version.
	want *libdnf.Want
	// undone is the sum of the package's changes that a rollback undoes.
	undone change
	// remark explains the result of a removal from the scroll.
	remark string
	// awaitsUnlock is true for a cleanup that the plan expects, because an earlier step may lift the package's lock.
	awaitsUnlock bool
	// tx is shared by the turns of a batch. The last turn's step carries it, because that step is undone first.
	tx     *transaction
	isLast bool
}

func turnOf(out *port.Turn) *turn { return out.Work.(*turn) }

func (t *turn) isDropped() bool { return len(t.Set) == 0 }

func (t *turn) isPresent() bool { return !t.isDropped() && !t.args.isAbsent }

// Turn implements port.Reconciler.
func (Reconciler) Turn(ctx context.Context, w *port.World, r port.Request) (*port.Turn, error) {
	v, err := look(ctx, w)
	if err != nil {
		return nil, err
	}
	t := &turn{Request: r}
	for _, g := range r.Drop {
		t.glyph = g
	}
	if len(r.Set) > 0 {
		t.glyph = r.Set[0]
	}
	t.args = argumentsOf(t.glyph.Attrs)
	if r.Record != nil && len(r.Record.After) > 0 {
		if err := json.Unmarshal(r.Record.After, &t.left); err != nil {
			return nil, fmt.Errorf("read the record of %s: %w", t.glyph.Key, err)
		}
	}
	out := &port.Turn{Request: r, Work: t}
	if !t.isDropped() && out.Unobserved(&Kind, out.OnlyLayer(), t.glyph) {
		return out, nil
	}
	if d := r.PlannedDeferral(); d != nil {
		solverOf(w).catchUp(d)
		if err := t.updateNewest(ctx, w, v); err != nil {
			return nil, err
		}
	}
	return out, t.compare(w, v, out)
}

// followsNewest reports whether the glyph's version is "latest", and its package was installed before the run.
func (t *turn) followsNewest(w *port.World) bool {
	return t.isPresent() && solverOf(w).following[t.Resource] != ""
}

// updateNewest asks for the newest version again. The solver starts dnf only if the repositories or the packages have changed.
func (t *turn) updateNewest(ctx context.Context, w *port.World, v *view) error {
	if !t.followsNewest(w) {
		return nil
	}
	s := solverOf(w)
	a, err := s.askNewest(ctx, w, v.installed)
	if err == nil {
		s.newest[t.Resource] = a.Newest[s.following[t.Resource]]
	}
	return err
}

// compare plans t from the packages that the plan has predicted so far.
func (t *turn) compare(w *port.World, v *view, out *port.Turn) (err error) {
	if t.name, err = v.packageOf(v.predicted, t.args, t.left.Package); err != nil {
		return err
	}
	if t.undone, err = undoneChange(w, t.name); err != nil {
		return err
	}
	t.now, t.want = v.predicted.packages[t.name].named(t.args.name), nil
	out.Seen = sight(host.Encode(t.now.bare()))
	switch t.to = t.now; {
	case t.isPresent():
		t.to = asDeclared(t.now)
		err = t.chooseVersion(w)
	case !t.isDropped():
		t.to = nil
	}
	t.describe(out)
	return err
}

// asDeclared returns packages with the reason that a glyph gives them.
func asDeclared(v versions) versions {
	return v.edited(func(p *libdnf.Package) {
		if isAutomatic(*p) {
			p.Reason = rpm.User
		}
	})
}

// chooseVersion sets t.want unless the package is installed in the right version.
func (t *turn) chooseVersion(w *port.World) error {
	name, version := t.args.name, t.args.pin()
	if t.name != "" && t.now[0].Name+"."+t.now[0].Arch != name {
		name = t.name
	}
	earlier, err := t.earlierVersion(w, name)
	if newest := solverOf(w).newest[t.Resource]; newest != "" && t.args.version == latest && t.name != "" {
		version = withEpoch(newest)
	} else if earlier != "" {
		version = withEpoch(earlier)
	}
	if len(t.now.fitting(version)) == 0 {
		t.want = &libdnf.Want{Name: name, Version: versionPattern(version)}
	}
	return err
}

// earlierVersion returns the version to return to, if the journal has its file and the glyph allows it: the one before the
// steps that a rollback undoes, or the original of a package that golem has removed.
func (t *turn) earlierVersion(w *port.World, name string) (string, error) {
	if !w.RollsBack && len(t.now) > 0 {
		return "", nil
	}
	saved, err := undoneSnapshots(w)
	if err != nil {
		return "", err
	}
	o, err := newOriginals(w).get(name)
	if o != nil && len(o.Left) == 0 && t.args.version != latest {
		saved = append(saved, &o.Found)
	}
	for _, s := range saved {
		if len(s.Packages) > 0 && s.Packages[0].Name == name {
			kept := s.Packages.fitting(t.args.pin()).where(func(p libdnf.Package) bool { return p.Blob != "" })
			if len(kept) > 0 {
				return kept[0].Version, err
			}
			break
		}
	}
	return "", err
}

// Prepare implements port.Reconciler. It plans t again, because earlier changes of the plan may change its package, or the newest version.
func (Reconciler) Prepare(ctx context.Context, w *port.World, out *port.Turn) error {
	if w.Applying || out.ByProduct() {
		return nil
	}
	t := turnOf(out)
	follows := t.followsNewest(w) && !t.NoObserve && len(w.Earlier) > 0
	if out.Step == nil && !follows {
		return nil
	}
	v, err := look(ctx, w)
	if err != nil {
		return err
	}
	isOpen := follows && slices.ContainsFunc(w.Earlier, changesChoice)
	if follows && !isOpen {
		if err := t.updateNewest(ctx, w, v); err != nil {
			return &port.UnavailableError{Err: err}
		}
	}
	if err = t.compare(w, v, out); isOpen && t.want == nil {
		t.want = &libdnf.Want{Name: t.name} // PlanBatch leaves it open
		t.describe(out)
	}
	return err
}
