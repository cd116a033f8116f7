package apt

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
)

// at wraps err so that it is reported under the package of t.
func (b *batch) at(t *turn, err error) error {
	return &port.TurnError{At: slices.Index(b.turns, t), Err: err}
}

// cause finds the planned change to blame for a problem. It simulates each declared package alone, and returns the
// first for which the callback sees the problem. Failing that, it returns the first change that needs apt.
func (b *batch) cause(shows func(actions []aptget.Action, err error) bool) *turn {
	asking := slices.DeleteFunc(slices.Clone(b.turns), func(t *turn) bool { return !t.needsApt() })
	if len(asking) < 2 {
		return b.leader()
	}
	for _, t := range asking {
		if len(t.Set) > 0 && shows(b.askAlone(t)) {
			return t
		}
	}
	return b.leader()
}

// check refuses a transaction with side effects that the glyphs do not allow, such as removing an unrelated package.
func (b *batch) check() error {
	allowsRemoval := slices.ContainsFunc(b.turns, func(t *turn) bool { return t.allowRemoval })
	for _, e := range b.tx.Effects {
		err := b.checkProvided(e)
		if err == nil && !e.Own {
			err = b.checkSideEffect(e, allowsRemoval)
		}
		if err != nil {
			return b.at(b.cause(func(actions []aptget.Action, _ error) bool {
				return slices.ContainsFunc(actions, func(a aptget.Action) bool { return a.Resource == e.Resource })
			}), err)
		}
	}
	return nil
}

// checkSideEffect returns an error if an unrequested change that apt adds is forbidden, like upgrading a held package.
func (b *batch) checkSideEffect(e txn.Effect, allowsRemoval bool) error {
	p := b.db.Packages[e.Resource]
	removes, isEssential := !e.To.Installed(), p != nil && p.Essential
	switch {
	case e.From.Hold:
		return fmt.Errorf("this would change %s, which is on hold at %s", e.Resource, cmp.Or(e.From.Version, "none"))
	case removes && isEssential && !isDependency(b.w, e.Resource, e.From):
		return fmt.Errorf("this would remove %s, which the system cannot do without", e.Resource)
	case removes && isDeclared(b.w, e.Resource):
		return fmt.Errorf("this would remove %s, which is declared too (%s): the two cannot be installed together", e.Resource, b.keyOf(e.Resource))
	case removes && b.installer(e.Resource) != "":
		return fmt.Errorf("this would remove %s, which %s brings earlier in this run", e.Resource, b.installer(e.Resource))
	case !allowsRemoval && b.removesOthers(e):
		var names []string
		for _, e := range b.tx.Effects {
			if b.removesOthers(e) {
				names = append(names, strings.TrimSpace(e.Resource+" "+e.From.Version))
			}
		}
		return &port.AttrError{Attr: "allow_removal", Summary: "Other packages would be removed", Err: host.ErrText(fmt.Sprintf(
			"this would remove %s, which golem did not bring. Write allow_removal = true if that is meant", strings.Join(names, ", ")))}
	case e.From.Installed() && !removes && dpkg.CompareVersions(e.To.Version, e.From.Version) < 0:
		return fmt.Errorf("this would bring %s from %s back to %s", e.Resource, e.From.Version, e.To.Version)
	}
	for _, g := range b.declared[e.Resource] {
		if wish := argumentsOf(g.Attrs).version; !removes && !dpkg.Fits(wish, e.To.Version) {
			return fmt.Errorf("this would bring %s to %s, and %s wants %s", e.Resource, e.To.Version, g.Key, wish)
		}
	}
	return nil
}

// removesOthers reports whether e is an unrequested removal of a package that golem did not install.
func (b *batch) removesOthers(e txn.Effect) bool {
	isRequested := e.Own || slices.Contains(b.dependents, e.Resource)
	return !e.To.Installed() && !isRequested && !isDependency(b.w, e.Resource, e.From)
}

// checkProvided returns an error if a glyph declares a virtual name that the package's new version no longer provides.
func (b *batch) checkProvided(e txn.Effect) error {
	if !e.To.Installed() {
		return nil
	}
	for _, g := range b.declared[e.Resource] {
		if namedBy(b.db, g) == e.Resource {
			continue
		}
		p, err := b.load(e.Resource, e.To.Version)
		if err != nil {
			return err
		}
		if name, _, _ := strings.Cut(argumentsOf(g.Attrs).name, ":"); !p.Satisfies(dpkg.Relation{Name: name}) {
			return fmt.Errorf("this would bring %s to %s, which does not provide %s any more (%s)", e.Resource, e.To.Version, name, g.Key)
		}
	}
	return nil
}
