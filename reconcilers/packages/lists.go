package packages

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/dpkg"
	"golem/reconcilers/port"
	"golem/scrolls/pattern"
)

// lists is what apt's package lists say of the names that golem asked about. It is kept with the
// host, since only an update changes the lists.
type lists struct {
	mu        sync.Mutex
	updated   bool       // this run has updated them
	failed    error      // why it could not, if the run may mend that
	caughtUp  *port.Turn // the last step whose changes the answers include; nil for none
	offers    map[string]*offer
	providers map[string][]dpkg.Relation
	stanzas   map[string]string // by "name=version"
	expected  []string          // names of stanzas that may be asked for
}

func listsOf(h *host.Host) *lists {
	return host.Remember(&h.Cache, "apt", newLists)
}

func newLists() *lists {
	return &lists{offers: map[string]*offer{}, providers: map[string][]dpkg.Relation{}, stanzas: map[string]string{}}
}

// forget drops all answers: the lists changed.
func (l *lists) forget() {
	clear(l.offers)
	clear(l.providers)
	clear(l.stanzas)
}

// An offer is what the archives have under one name.
type offer struct {
	candidate string // the version that apt would install; "" if it would install none
	versions  []string
	phased    []string // versions that only some hosts get for now
	virtual   bool     // no package has the name, but others provide it
}

// offers asks apt about names, in one call. A name that apt does not know has no offer: nil.
func (v view) offers(names ...string) (map[string]*offer, error) {
	l := v.lists()
	l.mu.Lock()
	defer l.mu.Unlock()
	var ask []string
	for _, name := range names {
		if _, known := l.offers[name]; !known && !slices.Contains(ask, name) {
			ask = append(ask, name)
		}
	}
	if len(ask) > 0 {
		slices.Sort(ask)
		out, err := v.query(append([]string{"apt-cache", "policy", "--"}, ask...)...)
		if err != nil {
			return nil, host.Wrap(err, "ask apt about", strings.Join(ask, ", "))
		}
		said := readPolicy(string(out.Stdout))
		for _, name := range ask {
			l.offers[name] = said[name]
		}
	}
	all := map[string]*offer{}
	for _, name := range names {
		all[name] = l.offers[name]
	}
	return all, nil
}

// offer is offers for one name.
func (v view) offer(name string) (*offer, error) {
	all, err := v.offers(name)
	return all[name], err
}

// archived says whether an archive has a version of a package.
func (v view) archived(resource, version string) (bool, error) {
	o, err := v.offer(resource)
	return o != nil && slices.Contains(o.versions, version), err
}

// readPolicy reads the answer of apt-cache policy.
func readPolicy(text string) map[string]*offer {
	all := map[string]*offer{}
	var at *offer
	version := ""
	for _, line := range strings.Split(text, "\n") {
		trimmed := strings.TrimSpace(line)
		switch {
		case trimmed == "":
		case line[0] != ' ':
			at = &offer{virtual: true}
			all[strings.TrimSuffix(line, ":")] = at
		case at == nil:
		case strings.HasPrefix(line, "  Candidate: "):
			if at.candidate = strings.TrimPrefix(line, "  Candidate: "); at.candidate == "(none)" {
				at.candidate = ""
			}
		case strings.HasPrefix(line, " *** "), strings.HasPrefix(line, "     ") && line[5] != ' ':
			version, _, _ = strings.Cut(strings.TrimPrefix(trimmed, "*** "), " ")
			at.virtual = false
			if strings.Contains(line, "(phased ") {
				at.phased = append(at.phased, version)
			}
		case strings.HasPrefix(line, "      "):
			// This line is a source of the version: a priority, and where it is. dpkg's own
			// status is no source that the version could be installed from.
			if _, where, _ := strings.Cut(trimmed, " "); where != dpkg.StatusFile && !slices.Contains(at.versions, version) {
				at.versions = append(at.versions, version)
			}
		}
	}
	return all
}

// pick chooses a version that fits a wish: apt's candidate, or else the newest. It returns ""
// if none fits.
func (o *offer) pick(wish string) string {
	switch {
	case o == nil:
		return ""
	case o.candidate != "" && versionFits(wish, o.candidate) && slices.Contains(o.versions, o.candidate):
		return o.candidate
	case wish == "":
		return ""
	}
	return newest(wish, slices.Values(o.versions))
}

// providers lists the packages that provide a name, each with its version that does.
func (v view) providers(name string) ([]dpkg.Relation, error) {
	l := v.lists()
	l.mu.Lock()
	defer l.mu.Unlock()
	if all, ok := l.providers[name]; ok {
		return all, nil
	}
	out, err := v.query("apt-cache", "showpkg", "--", name)
	if err != nil {
		return nil, host.Wrap(err, "ask apt what provides", name)
	}
	var all []dpkg.Relation
	_, reverse, _ := strings.Cut(string(out.Stdout), "\nReverse Provides:")
	for _, line := range strings.Split(reverse, "\n") {
		if field := strings.Fields(line); len(field) >= 2 {
			all = append(all, dpkg.Relation{Name: field[0], Op: "=", Version: field[1]})
		}
	}
	l.providers[name] = all
	return all, nil
}

// expect notes versions, named as "name=version", that show may be asked about. It asks apt about all of
// them at once, and only if it is asked about one.
func (l *lists) expect(pinned []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expected = append(l.expected, pinned...)
}

// show returns the control fields of one version of a package, named as "name=version".
func (v view) show(pinned string) (string, error) {
	l := v.lists()
	l.mu.Lock()
	defer l.mu.Unlock()
	if stanza, ok := l.stanzas[pinned]; ok {
		return stanza, nil
	}
	if slices.Contains(l.expected, pinned) {
		ask := slices.DeleteFunc(l.expected, func(one string) bool { _, known := l.stanzas[one]; return known })
		slices.Sort(ask)
		l.expected = nil
		out, err := v.askToShow(slices.Compact(ask)...)
		if said := new(host.CommandError); err != nil && !errors.As(err, &said) {
			return "", err
		}
		for _, stanza := range strings.Split(out, "\n\n") {
			if field := dpkg.Fields(stanza); field["Package"] != "" {
				l.stanzas[v.db.Resource(field["Package"], field["Architecture"])+"="+field["Version"]] = stanza
			}
		}
		if stanza, ok := l.stanzas[pinned]; ok {
			return stanza, nil
		}
	}
	out, err := v.askToShow(pinned)
	if err != nil {
		return "", err
	}
	stanza, _, _ := strings.Cut(out, "\n\n")
	l.stanzas[pinned] = stanza
	return stanza, nil
}

// askToShow returns what apt has of some versions. It has that of the others, too, if it does not know one.
func (v view) askToShow(pinned ...string) (string, error) {
	out, err := v.query(append([]string{"apt-cache", "show", "--no-all-versions"}, pinned...)...)
	return string(out.Stdout), host.Wrap(err, "ask apt about", strings.Join(pinned, ", "))
}

// hasLists reports whether apt has any package list, or that cannot be told.
func (v view) hasLists() bool {
	names, err := v.w.Host.ReadDir(ListsDir)
	return err != nil || slices.ContainsFunc(names, func(n string) bool { return strings.Contains(n, "Packages") })
}

// upgradeTakes reports whether an upgrade of the whole host would include a package. apt keeps phased updates back there, but
// installs one that is named.
func (v view) upgradeTakes(resource string) (bool, error) {
	out, err := v.query(aptGet("-s", "dist-upgrade")...)
	if err != nil {
		return false, host.Wrap(aptSaid(out, err), "ask apt about the phased update of", resource)
	}
	return strings.Contains("\n"+string(out.Stdout), "\nInst "+resource+" "), nil
}

var releaseChange = pattern.Of(`(?m)^E: Repository .* changed its '\w+' value`)

// update has apt update its lists, once a run.
func (v view) update() error {
	l := listsOf(v.w.Host)
	if l.updated {
		return nil
	}
	if out, err := v.change("apt-get", "-q", "-o", "APT::Update::Error-Mode=any", "update"); err != nil {
		err = fmt.Errorf("refresh apt's lists: %w", v.whyFailed(out, err))
		ForgetLists(v.w) // apt has updated the other sources
		if releaseChange().Match(out.Stderr) {
			err = fmt.Errorf("%w. If the archive's owner has announced that, accept it: apt-get update --allow-releaseinfo-change", err)
		}
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.updated = true
	l.forget()
	return nil
}
