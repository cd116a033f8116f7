package aptget

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
)

// Lists caches the results of queries to apt's package lists. It is stored in the Host, because only an update changes
// the lists.
type Lists struct {
	Updated  bool       // this run has run apt-get update
	Failed   error      // the error of apt-get update, if a later change in this run may fix its cause
	CaughtUp *port.Turn // the last change, like a new apt source, for which this cache was cleared; nil for none

	mu        sync.Mutex
	offers    map[string]*Offer
	providers map[string][]dpkg.Relation
	stanzas   map[string]string // by "name=version"
	expected  []string          // "name=version" of packages whose details Show fetches together, with one call of apt
}

// ListsOf returns the query cache for the host's package lists.
func ListsOf(h *host.Host) *Lists {
	return host.Remember(&h.Cache, "apt", newLists)
}

func newLists() *Lists {
	return &Lists{offers: map[string]*Offer{}, providers: map[string][]dpkg.Relation{}, stanzas: map[string]string{}}
}

// Forget clears the cache. Call it after the lists have changed.
func (l *Lists) Forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.offers)
	clear(l.providers)
	clear(l.stanzas)
}

// An Offer holds the available versions of one package name, as apt-cache policy reports them.
type Offer struct {
	Candidate string // the version that apt would install; "" if it would install none
	Versions  []string
	Phased    []string // versions that only some hosts get for now
	Virtual   bool     // no package has the name, but others provide it
	// Priority and Sources map each version to its pin priority, and to the package indexes that list it.
	Priority map[string]int
	Sources  map[string][]string
}

// IsOnlyFrom reports whether the given suites of the archive at url have the package, and no other source has the
// installed version or a newer one. o may be nil.
func (o *Offer) IsOnlyFrom(url string, suites []string, installed string) (found bool) {
	for version, files := range cmp.Or(o, &Offer{}).Sources {
		for _, file := range files {
			address, rest, _ := strings.Cut(file, " ")
			isSuite := func(suite string) bool {
				return strings.HasPrefix(rest, suite+"/") || strings.HasPrefix(rest, strings.TrimPrefix(suite, "/")+" ")
			}
			if path.Clean(address) == path.Clean(url) && slices.ContainsFunc(suites, isSuite) { // apt drops spare slashes
				found = true
			} else if file != dpkg.StatusFile && dpkg.CompareVersions(version, installed) >= 0 {
				return false
			}
		}
	}
	return found
}

// Offers returns the available versions of each name, with at most one call of apt. An unknown name maps to nil.
func (c Client) Offers(names ...string) (map[string]*Offer, error) {
	l := c.lists()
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
		out, err := c.query(append([]string{"apt-cache", "policy", "--"}, ask...)...)
		if err != nil {
			return nil, host.Wrap(err, "ask apt about", strings.Join(ask, ", "))
		}
		said := readPolicy(string(out.Stdout))
		for _, name := range ask {
			l.offers[name] = said[name]
		}
	}
	all := map[string]*Offer{}
	for _, name := range names {
		all[name] = l.offers[name]
	}
	return all, nil
}

// Offer is Offers for one name.
func (c Client) Offer(name string) (*Offer, error) {
	all, err := c.Offers(name)
	return all[name], err
}

// Archived reports whether an archive has a version of a package.
func (c Client) Archived(resource, version string) (bool, error) {
	o, err := c.Offer(resource)
	return o != nil && slices.Contains(o.Versions, version), err
}

// readPolicy parses the output of apt-cache policy.
func readPolicy(text string) map[string]*Offer {
	all := map[string]*Offer{}
	var at *Offer
	version := ""
	for _, line := range strings.Split(text, "\n") {
		trimmed := strings.TrimSpace(line)
		switch {
		case trimmed == "":
		case line[0] != ' ':
			at = &Offer{Virtual: true, Priority: map[string]int{}, Sources: map[string][]string{}}
			all[strings.TrimSuffix(line, ":")] = at
		case at == nil:
		case strings.HasPrefix(line, "  Candidate: "):
			if candidate := strings.TrimPrefix(line, "  Candidate: "); candidate != "(none)" {
				at.Candidate = candidate
			}
		case strings.HasPrefix(line, " *** "), strings.HasPrefix(line, "     ") && line[5] != ' ':
			words := append(strings.Fields(strings.TrimPrefix(trimmed, "*** ")), "")
			version = words[0]
			at.Priority[version], _ = strconv.Atoi(words[1]) // a missing priority counts as 0
			at.Virtual = false
			if strings.Contains(line, "(phased ") {
				at.Phased = append(at.Phased, version)
			}
		case strings.HasPrefix(line, "      "):
			// This line has the priority and location of one source of the version. dpkg's status file is listed too,
			// but nothing can be installed from it.
			_, where, _ := strings.Cut(trimmed, " ")
			at.Sources[version] = append(at.Sources[version], where)
			if where != dpkg.StatusFile && !slices.Contains(at.Versions, version) {
				at.Versions = append(at.Versions, version)
			}
		}
	}
	return all
}

// Providers lists the package versions that provide a virtual name.
func (c Client) Providers(name string) ([]dpkg.Relation, error) {
	l := c.lists()
	l.mu.Lock()
	defer l.mu.Unlock()
	if all, ok := l.providers[name]; ok {
		return all, nil
	}
	out, err := c.query("apt-cache", "showpkg", "--", name)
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

// Expect registers versions ("name=version") for later calls of Show, which then fetches them all with one call of apt.
func (c Client) Expect(pinned []string) {
	l := c.lists()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expected = append(l.expected, pinned...)
}

// Show returns the control fields of one version of a package, named as "name=version".
func (c Client) Show(db *dpkg.Database, pinned string) (string, error) {
	l := c.lists()
	l.mu.Lock()
	defer l.mu.Unlock()
	if stanza, ok := l.stanzas[pinned]; ok {
		return stanza, nil
	}
	if slices.Contains(l.expected, pinned) {
		ask := slices.DeleteFunc(l.expected, func(one string) bool { _, known := l.stanzas[one]; return known })
		slices.Sort(ask)
		l.expected = nil
		out, err := c.askToShow(slices.Compact(ask)...)
		if said := new(host.CommandError); err != nil && !errors.As(err, &said) {
			return "", err
		}
		for _, stanza := range strings.Split(out, "\n\n") {
			if field := dpkg.Fields(stanza); field["Package"] != "" {
				l.stanzas[db.Resource(field["Package"], field["Architecture"])+"="+field["Version"]] = stanza
			}
		}
		if stanza, ok := l.stanzas[pinned]; ok {
			return stanza, nil
		}
	}
	out, err := c.askToShow(pinned)
	if err != nil {
		return "", err
	}
	stanza, _, _ := strings.Cut(out, "\n\n")
	l.stanzas[pinned] = stanza
	return stanza, nil
}

// askToShow returns the control fields of some versions. If apt does not know one, it still prints the others.
func (c Client) askToShow(pinned ...string) (string, error) {
	out, err := c.query(append([]string{"apt-cache", "show", "--no-all-versions"}, pinned...)...)
	return string(out.Stdout), host.Wrap(err, "ask apt about", strings.Join(pinned, ", "))
}

// HasLists reports whether apt has any package list. It also returns true if the directory cannot be read.
func (c Client) HasLists() bool {
	names, err := c.w.Host.ReadDir(ListsDir)
	return err != nil || slices.ContainsFunc(names, func(n string) bool { return strings.Contains(n, "Packages") })
}

// Update runs apt-get update, unless that has already succeeded in this run.
func (c Client) Update() error {
	l := ListsOf(c.w.Host)
	if l.Updated {
		return nil
	}
	if out, err := c.Change("apt-get", "-q", "-o", "APT::Update::Error-Mode=any", "update"); err != nil {
		err = fmt.Errorf("refresh apt's lists: %w", c.whyFailed(out, err))
		l.Forget() // apt has updated the other sources
		if releaseChange().Match(out.Stderr) {
			err = fmt.Errorf("%w. %s", err, acceptChange)
		}
		if failed := readFailedSources(string(out.Stdout), string(out.Stderr)); len(failed) > 0 {
			err = &SourcesError{failed, err}
		}
		return err
	}
	l.Updated = true
	l.Forget()
	return nil
}
