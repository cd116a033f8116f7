package apt

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
)

// A simulation is the result of one "apt-get -s" call.
type simulation struct {
	actions []aptget.Action
	err     error
}

// ask simulates the given changes with apt-get -s, as if the run's earlier transactions had already happened.
func (b *batch) ask(turns []*turn) ([]aptget.Action, error) {
	dir, err := b.w.Host.ScratchDir("apt")
	if err != nil {
		return nil, fmt.Errorf("ask apt: %w", err)
	}
	defer os.RemoveAll(dir)
	var args, going []string
	for _, t := range slices.Concat(turns, b.returning) {
		switch {
		case t.installs():
			arg, err := b.arg(txn.Effect{Resource: t.Resource, To: t.want, Deb: t.onlyDeb()}, dir)
			if err != nil {
				return nil, err
			}
			args = append(args, arg)
		case t.removes() && t.now.Installed():
			args, going = append(args, t.Resource+"-"), append(going, t.Resource)
		}
	}
	for _, resource := range slices.Concat(b.dependents, b.avoided) {
		args, going = append(args, resource+"-"), append(going, resource)
	}
	args = append(releaseOptions(turns), args...)
	options, predicted, err := b.predictedOptions(dir)
	if err != nil {
		return nil, err
	}
	simulate := func() ([]aptget.Action, error) { return b.apt().Simulate(b.db, append(options, args...)...) }
	switch {
	case len(going) == len(args):
		slices.Sort(args) // the order of removals is irrelevant, so sort them for the cache key
		simulate = func() ([]aptget.Action, error) { return b.apt().SimulateRemoval(b.db, options, going) }
	case !slices.ContainsFunc(turns, (*turn).takesRecommends):
		options = append(options, aptget.NoRecommends)
	}
	question := strings.Join(append(args, predicted, fmt.Sprint(len(options))), "\x00")
	if said, asked := b.answered(question); asked {
		return said.actions, said.err
	}
	actions, err := b.apt().KeptSimulation(question, simulate)
	if b.ctx.Err() == nil {
		b.answer(question, simulation{actions, err})
	}
	return actions, err
}

// askAlone simulates one package's change with apt-get -s. It leaves out the packages that b reinstalls after a conflict.
func (b *batch) askAlone(t *turn) ([]aptget.Action, error) {
	lone := *b
	lone.returning = nil
	return lone.ask([]*turn{t})
}

// simulateAll simulates all changes in b together, and fills the transaction from apt's actions.
func (b *batch) simulateAll() error {
	actions, err := b.ask(b.turns)
	if err != nil {
		return b.blame(err)
	}
	if actions, err = b.avoidAbsent(actions); err != nil {
		return err
	}
	var arriving []string
	for _, a := range actions {
		if a.Version != "" && !b.keepsDeb(a) {
			arriving = append(arriving, a.Resource+"="+a.Version)
		}
	}
	b.apt().Expect(arriving)
	for _, a := range actions {
		if err := b.addAction(a); err != nil {
			return err
		}
	}
	for _, t := range b.turns {
		switch {
		case t.removes() && !t.now.Installed(): // apt's simulation omits packages in the config-files state
			b.tx.Effects = append(b.tx.Effects, txn.Effect{Resource: t.Resource, From: t.now, To: t.want, Own: true})
		case (t.removes() || t.installs()) && b.tx.Effect(t.Resource) == nil:
			return b.at(t, fmt.Errorf("apt would do nothing about %s", t.Resource))
		}
	}
	for i := range b.tx.Effects {
		e := &b.tx.Effects[i]
		e.Purge = e.To.Status == dpkg.NotInstalled && b.leavesTrace(e.Resource, e.From)
		t := turnOn(b.turns, e.Resource)
		e.PurgesFound = e.Purge && t != nil && t.purgesFound
	}
	slices.SortStableFunc(b.tx.Effects, func(x, y txn.Effect) int {
		if x.Own != y.Own {
			return map[bool]int{true: -1, false: 1}[x.Own]
		}
		return strings.Compare(x.Resource, y.Resource)
	})
	return nil
}

// keepsDeb reports whether golem has the .deb file that an action installs, so that it need not query apt for the
// control fields.
func (b *batch) keepsDeb(a aptget.Action) bool {
	entry := journaledOf(b.w, a.Resource)
	_, kept := entry.Debs[a.Version]
	t := turnOn(b.turns, a.Resource)
	isFromSource := t != nil && t.from != nil
	return kept || b.debs[a.Resource] != nil || isFromSource
}

// addAction adds a simulated action to the transaction. It fails if apt would do something other than was requested.
func (b *batch) addAction(a aptget.Action) error {
	was, to := b.state(a.Resource), b.outcome(a)
	if !to.Installed() && !was.Installed() {
		return nil
	}
	e := txn.Effect{Resource: a.Resource, From: was, To: to}
	t := turnOn(b.turns, a.Resource)
	switch {
	case t == nil:
		if back := turnOn(b.returning, a.Resource); back != nil && back.want.Version == to.Version {
			e.To, e.Deb = back.want, back.onlyDeb()
		}
	case !t.installs() && !t.removes():
		// golem planned at most a new mark or hold for this package, so apt's action is a side effect.
		t.incidental = true
		if to.Installed() {
			t.want.Version = to.Version
			e.To = t.want
		}
	default:
		e.To, e.Own = t.want, true
		if (e.To.Version != to.Version && to.Installed()) || e.To.Installed() != to.Installed() {
			return b.at(t, fmt.Errorf("apt would not do what is declared for %s: it would leave %s", a.Resource, cmp.Or(a.Version, "none")))
		}
	}
	b.tx.Effects = append(b.tx.Effects, e)
	return nil
}

// outcome returns the state that an action leaves a package in.
func (b *batch) outcome(a aptget.Action) dpkg.State {
	was := b.state(a.Resource)
	if a.Version == "" {
		if b.leavesTrace(a.Resource, was) && !b.purgesDependency(b.db.Packages[a.Resource], b.asked(a.Resource)) {
			return dpkg.RemovedState(was.Version)
		}
		return dpkg.AbsentState()
	}
	to := dpkg.InstalledState(a.Version)
	to.Auto, to.Hold = !was.Installed() || was.Auto, was.Hold
	if p := journaledOf(b.w, a.Resource); p.Found.Installed() && !was.Installed() {
		to.Auto = p.Found.Auto // restore the mark of a package that was removed for a conflict
	}
	return to
}

// leavesTrace reports whether dpkg would keep the removed package in the config-files state.
func (b *batch) leavesTrace(resource string, was dpkg.State) bool {
	if was.Status == dpkg.ConfigFiles {
		return true
	}
	p := b.db.Packages[resource]
	return p != nil && leavesTrace(b.w, p)
}

// blame finds the first package that makes a simulation fail, and adds the glyph that it conflicts with to the error.
func (b *batch) blame(err error) error {
	var said *aptget.Error
	if !errors.As(err, &said) {
		return err
	}
	if held := b.heldAmong(said.Said); held != "" {
		said.Said += "; " + held
	}
	if !b.w.Applying && !b.apt().HasLists() && !b.apt().HasPreview() {
		said.Said += ". There are no package lists on this host: golem apply updates them, and so does apt-get update"
	}
	if b.recovering {
		return fmt.Errorf("%w; undo the interrupted run first: golem recover", err)
	}
	for i, t := range b.turns {
		if _, again := b.ask(b.turns[:i+1]); again == nil {
			continue
		}
		if _, alone := b.askAlone(t); alone != nil {
			if hint, asked := t.dependencyHint(said.Said); asked != nil {
				return b.at(t, errors.Join(err, asked))
			} else if hint != "" {
				return b.at(t, fmt.Errorf("%w. %s", err, hint))
			}
		}
		for _, other := range b.turns[:i] {
			if _, pair := b.ask([]*turn{other, t}); pair != nil {
				return b.at(t, fmt.Errorf("%s and %s do not go together: %w", t.key(), other.key(), err))
			}
		}
		if key := b.conflictsWithEarlier(t); key != "" {
			return b.at(t, fmt.Errorf("it does not go together with what %s brings earlier in this run: %w", key, err))
		}
		return b.at(t, err)
	}
	return err
}

// heldAmong describes the held packages that appear in apt's error message, because apt does not mention holds.
func (c *cache) heldAmong(said string) string {
	var held []string
	for _, resource := range c.db.Installed() {
		if p := c.db.Packages[resource]; p.Hold && strings.Contains(said, " "+p.Name+" ") {
			held = append(held, resource+" is on hold at "+p.Version)
		}
	}
	return strings.Join(held, ", ")
}
