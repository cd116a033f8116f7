package apt

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/kinds/apt/scripts"
	"golem/reconcilers/kit/programs"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/rpm"
	"golem/scrolls"
)

// A locator finds the package that each glyph names.
type locator struct {
	view
	spots    map[*scrolls.Glyph]port.Spot
	problems []port.Mistake
}

// Locate implements port.Reconciler. It resolves each glyph to the package that has or provides its name.
func (r Reconciler) Locate(ctx context.Context, w *port.World, glyphs []*scrolls.Glyph, gone []port.Gone) (map[*scrolls.Glyph]port.Spot, []port.Mistake, error) {
	if len(glyphs)+len(gone) == 0 {
		return nil, nil, nil
	}
	l := &locator{spots: map[*scrolls.Glyph]port.Spot{}}
	if !w.Host.Booted && len(glyphs) > 0 {
		for _, g := range glyphs {
			l.addProblem(g, "name", "Needs a live Debian host", whyNoTree)
		}
		return nil, l.problems, nil
	}
	if len(glyphs) > 0 && rpm.Manages(w.Host) {
		for _, g := range glyphs {
			l.addProblem(g, "name", "Needs a live Debian host", "This host's packages are RPMs, and not dpkg's. Declare the package with the kind dnf.")
		}
		return nil, l.problems, nil
	}
	if len(glyphs) > 0 && programs.Lacks(w, "dpkg-query") {
		for _, g := range glyphs {
			l.addProblem(g, "name", "Needs a live Debian host", "There is no dpkg here. Install the package with this system's own tools.")
		}
		return nil, l.problems, nil
	}
	var err error
	if l.view, err = look(ctx, w); err != nil {
		return nil, nil, err
	}
	if err := l.locate(glyphs); err != nil {
		return nil, nil, err
	}
	lists := aptget.ListsOf(w.Host)
	triedUpdate := lists.Updated || lists.Failed != nil
	if slices.ContainsFunc(glyphs, isLatest) && !triedUpdate && !w.RollsBack {
		w.Notes = append(w.Notes, `This plan uses apt's lists as they are. golem apply updates them first, and may find a newer "latest" version.`)
	}
	taken, err := scripts.TakenPlaces(w, l.db)
	if err != nil {
		return nil, nil, err
	}
	w.Notes = append(w.Notes, taken...)
	l.findDuplicates(glyphs)
	if err := l.checkPinned(glyphs); err != nil {
		return nil, nil, err
	}
	for _, g := range glyphs { // keep the scroll's order: the plan shows the first glyph, and must be reproducible
		if spot, located := l.spots[g]; located && !isAbsent(g) {
			l.declared[spot.Resource] = append(l.declared[spot.Resource], g)
		}
	}
	l.findAbsentProviders(glyphs)
	return l.spots, l.problems, nil
}

func (l *locator) addProblem(g *scrolls.Glyph, attr, summary, detail string) {
	l.addConflict(g, nil, attr, summary, detail)
}

// addConflict records a problem between two glyphs. other may be nil.
func (l *locator) addConflict(g, other *scrolls.Glyph, attr, summary, detail string) {
	l.problems = append(l.problems, port.Mistake{Glyph: g, Other: other, Problem: scrolls.Problem{Attr: attr, Summary: summary, Detail: detail}})
}

// locate resolves glyphs from dpkg's database and the journal, and then queries apt once for the remaining names.
func (l *locator) locate(glyphs []*scrolls.Glyph) error {
	var unknown []*scrolls.Glyph
	var names []string
	foreign, err := dpkg.ForeignArchitectures(l.w.Host)
	if err != nil {
		return err
	}
	for _, g := range glyphs {
		own := namedBy(l.db, g)
		if _, arch, ok := strings.Cut(own, ":"); ok && !slices.Contains(foreign, arch) {
			l.addProblem(g, "name", "Architecture is not enabled on this host", fmt.Sprintf(
				"This host takes packages of %s alone. To have it take others: dpkg --add-architecture %s && apt-get update.",
				strings.Join(append([]string{l.db.Native}, foreign...), ", "), arch))
			continue
		}
		if isAbsent(g) {
			l.spots[g] = port.Spot{Resource: own}
			continue
		}
		if hasSource(g) {
			if err := l.checkSource(g, own); err != nil {
				return err
			}
			continue
		}
		resource, err := l.known(g, own)
		if err != nil {
			return err
		}
		if resource != "" {
			l.spots[g] = port.Spot{Resource: resource}
			is, wish := l.state(resource), argumentsOf(g.Attrs).version
			if !is.Installed() || wish == latest || !dpkg.Fits(wish, is.Version) {
				names = append(names, resource) // its available versions are needed later, so fetch them in the same apt call
			}
			continue
		}
		unknown, names = append(unknown, g), append(names, own)
	}
	if len(names) == 0 {
		return nil
	}
	offers, err := l.apt().Offers(names...)
	if err != nil {
		return err
	}
	for _, g := range unknown {
		if err := l.resolve(g, offers[namedBy(l.db, g)]); err != nil {
			return err
		}
	}
	return nil
}

// known resolves a glyph without querying apt. It tries the installed package of that name, the package recorded in the
// journal, and a successor that provides the name. It returns "" if none applies.
func (l *locator) known(g *scrolls.Glyph, own string) (string, error) {
	last := l.w.ResourceOf(g.Key)
	isProvider := func(resource string) bool { return l.state(resource).Installed() && provides(l.db, resource, g) }
	switch {
	case l.state(own).Installed():
		return own, nil
	case last != "" && isProvider(last):
		return last, nil
	case last != own:
		return "", nil
	case !slices.ContainsFunc(l.db.Installed(), isProvider) || setsHold(g) || argumentsOf(g.Attrs).hasVersion:
		return own, nil
	}
	successors, err := l.successors(own)
	if i := slices.IndexFunc(successors, isProvider); i >= 0 {
		return successors[i], err
	}
	return "", err // only apt knows whether the package itself is still available
}

// resolve finds the package for a name that is not installed. o holds apt's available versions, or is nil for an unknown name.
func (l *locator) resolve(g *scrolls.Glyph, o *aptget.Offer) error {
	own := namedBy(l.db, g)
	if o != nil && !o.Virtual {
		l.spots[g] = port.Spot{Resource: own}
		return nil
	}
	for _, resource := range l.db.Installed() {
		if provides(l.db, resource, g) {
			l.takeProvider(g, resource)
			return nil
		}
	}
	var could []string
	if o != nil {
		var err error
		if could, err = l.candidates(own); err != nil {
			return err
		}
	}
	last := l.w.ResourceOf(g.Key)
	switch {
	case slices.Contains(could, last):
		l.takeProvider(g, last)
	case len(could) == 1:
		l.takeProvider(g, could[0])
	case len(could) == 0 && l.mayLearn(g):
		l.spots[g] = port.Spot{Resource: own}
	case len(could) == 0:
		why := l.whyUnknown(own)
		if o != nil && l.apt().HasLists() {
			why = fmt.Sprintf("%s is only a name that other packages mention; nothing that can be installed is called so or provides it.", own)
		}
		l.addProblem(g, "name", "Unknown package", why)
		l.problems[len(l.problems)-1].ForNow = !aptget.ListsOf(l.w.Host).Updated // an apply would update the lists
	default:
		l.addProblem(g, "name", "Several packages provide this", fmt.Sprintf(
			"No package is called %s; these provide it: %s. Name the one that is meant.", own, strings.Join(could, ", ")))
	}
	return nil
}

// takeProvider resolves a virtual name, like mail-transport-agent, to the given package that provides it. It reports a
// problem if the glyph sets "version" or "hold".
func (l *locator) takeProvider(g *scrolls.Glyph, resource string) {
	for _, attr := range []string{"version", "hold"} {
		if _, ok := g.Attrs[attr]; ok {
			l.addProblem(g, attr, "Argument is not allowed for a virtual package", fmt.Sprintf(
				"%s is provided by %s, and has no %s of its own. Name %s itself.", argumentsOf(g.Attrs).name, resource, attr, resource))
			return
		}
	}
	l.spots[g] = port.Spot{Resource: resource}
}

// wouldProvide reports whether the given package has an available version that provides g's virtual package name.
// Only versions that the callback accepts count.
func (v view) wouldProvide(resource string, g *scrolls.Glyph, fits func(version string) bool) (bool, error) {
	name, _, _ := strings.Cut(argumentsOf(g.Attrs).name, ":")
	all, err := v.apt().Providers(name)
	return slices.ContainsFunc(all, func(r dpkg.Relation) bool { return r.Name == resource && fits(r.Version) }), err
}

// candidates returns the packages that provide a name in the version that apt would install.
func (v view) candidates(name string) ([]string, error) {
	all, err := v.apt().Providers(name)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, r := range all {
		names = append(names, r.Name)
	}
	offers, err := v.apt().Offers(names...)
	if err != nil {
		return nil, err
	}
	could := map[string]bool{}
	for _, r := range all {
		if o := offers[r.Name]; o != nil && o.Candidate == r.Version {
			could[r.Name] = true
		}
	}
	return slices.Sorted(maps.Keys(could)), nil
}

// whyUnknown returns the message for an unknown package name, with advice.
func (v view) whyUnknown(own string) string {
	why := fmt.Sprintf("Neither dpkg nor apt's package lists know %s.", own)
	switch hasLists, updated := v.apt().HasLists(), aptget.ListsOf(v.w.Host).Updated; {
	case !hasLists && updated:
		return why + " There are no lists on this host, even after apt-get update: look at its sources."
	case !hasLists:
		return why + " There are no lists on this host yet. An apply fetches them before it shows its plan."
	case updated:
		return why + " See that it is spelled right."
	}
	return why + " See that it is spelled right. If it is new in the archive, an apply finds it: that updates the lists first."
}

// findDuplicates reports packages that are declared both with and without the native architecture.
func (l *locator) findDuplicates(glyphs []*scrolls.Glyph) {
	first := map[string]*scrolls.Glyph{}
	for _, g := range glyphs {
		spot, ok := l.spots[g]
		if !ok || spot.Resource != namedBy(l.db, g) {
			continue
		}
		if other := first[spot.Resource]; other != nil {
			l.addConflict(g, other, "name", "Two glyphs for one package", fmt.Sprintf(
				"%s and %s are one package on this host, whose architecture is %s. Remove one of the two, or write one name in both leaves.",
				argumentsOf(other.Attrs).name, argumentsOf(g.Attrs).name, l.db.Native))
			continue
		}
		first[spot.Resource] = g
	}
}

// checkPinned reports glyphs whose virtual name is not provided by the version that another glyph pins.
func (l *locator) checkPinned(glyphs []*scrolls.Glyph) error {
	pins := map[string]*scrolls.Glyph{}
	for _, g := range glyphs {
		if spot, ok := l.spots[g]; ok && argumentsOf(g.Attrs).version != "" {
			pins[spot.Resource] = g
		}
	}
	for _, g := range glyphs {
		resource := l.spots[g].Resource
		pin := pins[resource]
		if pin == nil || pin == g || resource == namedBy(l.db, g) {
			continue
		}
		wish := argumentsOf(pin.Attrs).version
		if is := l.state(resource); is.Installed() && dpkg.Fits(wish, is.Version) && provides(l.db, resource, g) {
			continue
		}
		provides, err := l.wouldProvide(resource, g, func(version string) bool { return dpkg.Fits(wish, version) })
		if err != nil {
			return err
		}
		if !provides {
			name, _, _ := strings.Cut(argumentsOf(g.Attrs).name, ":")
			l.addConflict(g, pin, "name", "Declared version does not provide the package", fmt.Sprintf(
				"%s would provide %s, but not in version %s, which is declared of it.", resource, name, wish))
		}
	}
	return nil
}
