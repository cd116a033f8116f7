package apt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/scripts"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/state"
)

// A sweeper plans the cleanup at the end of a run: removing unneeded dependencies, and restoring packages lost to a conflict.
type sweeper struct {
	view
	turns []*port.Turn
	// idle are dependencies that golem installed and may remove if nothing needs them.
	idle []string
	// away are preexisting packages that golem removed or changed because of a conflict.
	away []string
	// tried holds the candidates for removal or reinstallation that this run has decided to leave unchanged.
	tried map[string]bool
	// unfit are the removed packages whose original version apt cannot install any more.
	unfit map[string]bool
	// used maps each otherwise unneeded package that a unit, job or user still uses to a description of that use.
	used map[string]string
}

// Sweep is a part of the port.ResourceType. It removes unneeded dependencies that golem installed, and restores packages that
// were removed for a conflict that no longer exists.
func (Reconciler) Sweep(ctx context.Context, w *port.World) ([]*port.Turn, error) {
	entries := maps.Collect(byProducts(w))
	if len(entries) == 0 {
		return nil, nil
	}
	v, err := look(ctx, w)
	if err != nil {
		return nil, err
	}
	s := &sweeper{view: v, tried: map[string]bool{}, unfit: map[string]bool{}}
	for _, resource := range slices.Sorted(maps.Keys(entries)) {
		s.classify(resource, entries[resource])
	}
	if len(s.idle)+len(s.away) > 0 {
		err = s.workOut()
	}
	for _, resource := range slices.Sorted(maps.Keys(s.used)) {
		s.leave(resource, "stays, with the packages that it needs: "+s.used[resource])
	}
	if !w.Applying {
		clear(plannedInUse(w))
		maps.Copy(plannedInUse(w), s.used)
	}
	return s.turns, err
}

// leave adds a plan entry that explains why a package is kept. golem keeps tracking it, so a later run can remove it.
func (s *sweeper) leave(resource, why string) {
	s.turns = append(s.turns, &port.Turn{Request: port.Request{Sort: port.PackageSort, Resource: resource, LastWave: true}, Work: whyLeft(why)})
}

// classify decides whether a package may be removed (s.idle), may be restored (s.away), is kept for now, or is no longer tracked.
func (s *sweeper) classify(resource string, entry journaled) {
	now := s.state(resource)
	idle := entry.Found.Installed() || isIdle(s.w, resource, now)
	switch other := s.w.LeftTo[host.RecordKey(port.PackageSort, resource)]; {
	case isDeclared(s.w, resource):
	case entry.ProgramsOf != "" && !now.Installed() && !s.state(entry.ProgramsOf).Installed():
	case other != "" && idle:
		s.leave(resource, fmt.Sprintf("stays for now: a run of %s could not remove it, and the next one of %[1]s tries again", other))
	case entry.Found.Installed():
		s.away = append(s.away, resource)
	case idle:
		s.idle = append(s.idle, resource)
	case s.isWaiting(resource, entry):
	default:
		s.add(s.release(resource, entry))
	}
}

// release plans to stop tracking a dependency that somebody marked as manual, put on hold, or removed.
func (s *sweeper) release(resource string, entry journaled) *turn {
	t := s.turn(resource, s.state(resource))
	hasConfiguration := s.db.State(resource).Status == dpkg.ConfigFiles && t.now.Status == dpkg.ConfigFiles
	t.removedByOthers = hasConfiguration && entry.Found.Status == dpkg.NotInstalled && !entry.history.Removed
	switch p := s.db.Packages[resource]; {
	case t.now.Installed(), t.forgetIfReplaced():
	case t.now.Status == entry.Found.Status:
		t.planLeftovers(entry.dependencyMode())
	case entry.Found.Status != dpkg.NotInstalled || p == nil || s.purgesDependency(p, entry):
		t.want = entry.Found
	}
	return t
}

// turn plans to bring a package to the given state, and to drop it from the journal's list of packages to clean up.
func (s *sweeper) turn(resource string, to dpkg.State) *turn {
	entry := journaledOf(s.w, resource)
	t := s.restoring(resource, entry.byProduct, s.state(resource))
	t.want, t.LastWave, t.cleanup, t.programsOf = to, true, true, entry.ProgramsOf
	if len(entry.For) > 0 && entry.For[0].isAbsent() {
		t.needed = entry.For[0].resource
	}
	return t
}

func (s *sweeper) add(t *turn) { s.turns = append(s.turns, t.out()) }

// workOut plans the removals and restores that are possible without changing any other package.
func (s *sweeper) workOut() error {
	for {
		returning, err := s.returning()
		if err != nil {
			return err
		}
		gone, err := s.removable(versionsOf(returning))
		if err != nil {
			return err
		}
		blocked := s.blocked(gone, returning)
		if len(blocked) == 0 {
			exact, err := s.isExact(gone, returning)
			if err != nil {
				return err
			}
			if exact {
				return s.finish(gone, returning)
			}
			if blocked, err = s.culprits(gone, returning); err != nil {
				return err
			}
			blocked = slices.DeleteFunc(blocked, func(resource string) bool { // retry once with the archive's newer version
				isFirstTry := turnOn(returning, resource) != nil && !s.unfit[resource]
				s.unfit[resource] = true
				return isFirstTry
			})
		}
		for _, resource := range blocked {
			s.tried[resource] = true
		}
	}
}

// returning plans the reinstallation of each package that golem removed or changed for a conflict, if a version is available.
func (s *sweeper) returning() ([]*turn, error) {
	var returning []*turn
	for _, resource := range s.away {
		entry := journaledOf(s.w, resource)
		now := s.state(resource)
		changedByOthers := entry.Left.Installed() && now.Version != entry.Left.Version
		if now.Installed() && (now.Version == entry.Found.Version || changedByOthers) {
			s.add(s.turn(resource, now)) // already restored, or somebody installed another version
			s.tried[resource] = true
		}
		isMissingHolder := entry.ProgramsOf != "" && !now.Installed()
		awaitsGlyph := len(entry.For) == 0 && !isMissingHolder // without a recorded conflict, the entry is waiting for a glyph that is not applied yet
		if s.tried[resource] || awaitsGlyph {
			continue
		}
		t := s.turn(resource, entry.Found)
		available, err := t.available(t.want.Version)
		switch {
		case err != nil:
		case !available:
			available, err = t.takeNewer(unavailableOriginal)
		case s.unfit[resource]:
			available, err = t.takeNewer(unfitOriginal)
		}
		if err != nil {
			return nil, err
		}
		if !available { // the plan of the removal warned of this
			s.tried[resource] = true
			continue
		}
		returning = append(returning, t)
	}
	return returning, nil
}

// removable returns the dependencies that golem installed, and that nothing needs once the given versions are installed.
func (s *sweeper) removable(arriving map[string]string) (map[string]bool, error) {
	if len(arriving) == 0 && s.onlyBrings() {
		return nil, nil
	}
	there, err := s.packages(arriving)
	if err != nil {
		return nil, err
	}
	gone := s.unneeded(there, s.idle)
	maps.DeleteFunc(gone, func(resource string, _ bool) bool { return s.tried[resource] })
	if len(gone) > 0 {
		if err := s.protect(gone); err != nil {
			return nil, err
		}
	}
	if s.used, err = s.spareUsed(gone, nil); err != nil {
		return nil, err
	}
	for len(gone) > 0 {
		broken, err := s.broken(gone, arriving)
		if err != nil {
			return nil, err
		}
		if len(broken) == 0 {
			break
		}
		for _, needed := range broken {
			delete(gone, needed)
		}
	}
	return gone, nil
}

// onlyBrings reports whether the run removes and replaces no package, and all installed dependencies are still needed.
// Then there is nothing to clean up, and apt need not be queried.
func (s *sweeper) onlyBrings() bool {
	if s.replaces {
		return false
	}
	there := map[string]*dpkg.Package{}
	for resource, p := range s.db.Packages {
		if p.Installed() {
			there[resource] = p
		}
	}
	idle := slices.DeleteFunc(slices.Clone(s.idle), func(resource string) bool { return there[resource] == nil })
	return len(s.unneeded(there, idle)) == 0
}

// blocked returns the packages that cannot be restored yet, because a conflicting version remains installed.
func (s *sweeper) blocked(gone map[string]bool, returning []*turn) []string {
	var blocked []string
	for _, t := range returning {
		entry := journaledOf(s.w, t.Resource)
		stays := func(other string) bool {
			return entry.removedFor(other, s.state(other)) && !gone[other] && turnOn(returning, other) == nil
		}
		if slices.ContainsFunc(entry.blockers(), stays) {
			blocked = append(blocked, t.Resource)
		}
	}
	return blocked
}

// culprits simulates each of the given removals and reinstallations separately. It returns the packages for which apt
// fails, or would change a package that should stay. If each works separately, it returns all of them.
func (s *sweeper) culprits(gone map[string]bool, returning []*turn) ([]string, error) {
	var bad, all []string
	staysOtherwise := func(a aptget.Action) bool { return !gone[a.Resource] }
	for _, resource := range slices.Sorted(maps.Keys(gone)) {
		all = append(all, resource)
		actions, err := (&batch{view: s.view, dependents: []string{resource}}).ask(nil)
		if err != nil && !errors.As(err, new(*aptget.Error)) {
			return nil, err
		}
		if len(actions) == 0 || slices.ContainsFunc(actions, staysOtherwise) {
			bad = append(bad, resource)
		}
	}
	for _, t := range returning {
		all = append(all, t.Resource)
		exact, err := s.isExact(gone, []*turn{t})
		if err != nil {
			return nil, err
		}
		if !exact {
			bad = append(bad, t.Resource)
		}
	}
	if len(bad) > 0 {
		return bad, nil
	}
	return all, nil
}

// isExact reports whether apt can make the given removals and reinstallations without changing any other package.
func (s *sweeper) isExact(gone map[string]bool, returning []*turn) (bool, error) {
	if len(gone)+len(returning) == 0 {
		return true, nil
	}
	b := &batch{view: s.view, dependents: slices.Sorted(maps.Keys(gone))}
	actions, err := b.ask(returning)
	if said := (*aptget.Error)(nil); errors.As(err, &said) {
		return false, nil
	}
	return len(actions) == len(gone)+len(returning), err
}

// finish adds the given removals and reinstallations to the plan.
func (s *sweeper) finish(gone map[string]bool, returning []*turn) error {
	if len(gone)+len(returning) == 0 {
		return nil
	}
	there, err := s.packages(nil)
	if err != nil {
		return err
	}
	for _, resource := range slices.Sorted(maps.Keys(gone)) {
		to, p := dpkg.AbsentState(), there[resource]
		if leavesTrace(s.w, p) && !s.purgesDependency(p, journaledOf(s.w, resource)) {
			to = dpkg.RemovedState(s.state(resource).Version)
		}
		s.add(s.turn(resource, to))
	}
	for _, t := range returning {
		s.add(t)
	}
	return nil
}

// protect takes two kinds of packages out of the given set of removals: the running kernel, and those that match
// APT::NeverAutoRemove, like an old PostgreSQL that still has databases. The second kind is removed only together with
// the declared package that pulled it in.
func (s *sweeper) protect(gone map[string]bool) error {
	never, err := s.apt().NeverRemoved()
	if err != nil {
		return err
	}
	release, _ := os.ReadFile("/proc/sys/kernel/osrelease") // on error, no package matches the running kernel
	kernel := "linux-image-" + strings.TrimSpace(string(release))
	maps.DeleteFunc(gone, func(resource string, _ bool) bool {
		name, _ := s.db.Split(resource)
		entry := journaledOf(s.w, resource)
		isThere := func(other string) bool { return s.state(other).Installed() }
		stays := len(entry.With) == 0 || slices.ContainsFunc(entry.With, isThere)
		return name == kernel || (stays && slices.ContainsFunc(never, func(r *regexp.Regexp) bool { return r.MatchString(name) }))
	})
	return nil
}

// byProductsTitle is the plan's heading for packages that change as a side effect of the declared ones.
const byProductsTitle = "Dependencies installed or removed"

// whyLeft is the reason that the cleanup keeps a package. It is stored in Turn.Work in place of a planned change.
type whyLeft string

// TellByProduct returns the plan entry for a package that the end-of-run cleanup removes, restores or keeps, or nil.
// It is a part of the port.ResourceType.
func (Reconciler) TellByProduct(told *port.Turn) *port.ByProduct {
	if why, ok := told.Work.(whyLeft); ok {
		return &port.ByProduct{Title: byProductsTitle, Name: string(KeyOf(told.Resource)), Op: state.Noop, Why: string(why)}
	}
	t, ok := told.Work.(*turn)
	if !ok {
		return nil
	}
	if !told.Acts && !t.succeeded && !t.removedByOthers {
		return nil
	}
	b := &port.ByProduct{
		Title: byProductsTitle, Name: string(KeyOf(told.Resource)),
		Op: state.Replace, Why: "version " + t.want.Version + " comes back: it was removed for a package that goes",
	}
	if t.want.Installed() && t.reason != "" {
		b.Why = t.reason
	} else if t.programsOf != "" {
		b.Why = "version " + t.want.Version + " comes back: it has the programs of " + t.programsOf
	} else if t.needed != "" {
		b.Why = "version " + t.want.Version + " comes back: " + t.needed + ", which it needs, is back"
	}
	if t.succeeded {
		b.Op, b.Why = state.Noop, t.reason
	} else if !told.Acts {
		b.Op, b.Why = state.Noop, "already gone; its configuration stays: "+cmp.Or(t.why, "its removal script might delete data")
	} else if t.leftovers {
		b.Op, b.Why = state.Remove, t.reason
	} else if t.removes() {
		b.Op, b.Why = state.Remove, ""
		if t.want.Status == dpkg.ConfigFiles && t.record.found.Status == dpkg.NotInstalled {
			b.Why = "the configuration stays: " + cmp.Or(t.why, "its removal script might delete data")
		}
	}
	return b
}

// There reports whether the package of a journal entry is still installed.
func (Reconciler) There(ctx context.Context, w *port.World, made *state.Entry) (bool, error) {
	db, err := aptget.ReadDpkg(ctx, w.Host)
	if err != nil {
		return false, err
	}
	if resource, ok := scripts.PackageOf(made); ok {
		return scripts.IsOrigin(made) && db.State(resource).Installed(), nil
	}
	return db.State(made.Resource).Installed(), nil
}
