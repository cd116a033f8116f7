package commands

import (
	"context"
	"errors"
	"slices"
	"strings"

	"golem/commands/internal/fleet"
	"golem/plan"
	"golem/reconcilers/facts"
	"golem/scrolls"
)

// A hostCheck is the result of golem validate for one host.
type hostCheck struct {
	name   string
	scroll *scrolls.Scroll
	err    error
}

// hostsToValidate returns the hosts of --on, or else those of the inventory that the named scroll may be for.
func (s *session) hostsToValidate(ctx context.Context) ([]*fleet.Host, error) {
	if s.IsSet("on") {
		return s.namedHosts(ctx)
	}
	members, err := s.membersFor(ctx, s.Args().First())
	hosts := make([]*fleet.Host, len(members))
	for i, m := range members {
		hosts[i] = &fleet.Host{Name: m.Name, Member: m}
	}
	return hosts, err
}

// membersFor lists the inventory's hosts that name the scroll at a path, or none. With an empty path it lists all.
func (s *session) membersFor(ctx context.Context, path string) ([]*scrolls.Member, error) {
	inventory, err := s.inventoryFor(ctx, path)
	if inventory == nil {
		return nil, err
	}
	if path == "" && s.isInScrollBelowInventory() {
		path = "."
	}
	isNamed := func(scroll string) bool { return isSameFile(path, scroll) }
	return slices.DeleteFunc(slices.Clone(inventory.Hosts), func(m *scrolls.Member) bool {
		return path != "" && len(m.Scrolls) > 0 && !slices.ContainsFunc(m.Scrolls, isNamed)
	}), nil
}

// offlineOptions are those of a load for a host without a connection. m may be nil.
func (s *session) offlineOptions(ctx context.Context, m *scrolls.Member) scrolls.Options {
	o := s.hostlessOptions(ctx)
	o.Facts, o.Offline, o.Inventory, o.Member = facts.Blank(), true, s.inventory, m
	return o
}

// loadOffline loads a host's scroll without a connection. m may be nil.
func (s *session) loadOffline(ctx context.Context, m *scrolls.Member) (*scrolls.Scroll, error) {
	path, err := s.scrollOf(m)
	if err != nil {
		return nil, err
	}
	return scrolls.Load(path, s.offlineOptions(ctx, m))
}

// validateHosts checks each host's scroll, and tells each result once with all hosts that have it.
func (s *session) validateHosts(ctx context.Context, hosts []*fleet.Host) error {
	if err := s.readOnce(); err != nil {
		return err
	}
	var results []string
	var warnings []*scrolls.Diagnostics
	doubted := map[string]bool{}
	alike := map[string][]hostCheck{}
	doc := hostsValid{validity: validity{FormatVersion: plan.FormatVersion, Valid: true, Diagnostics: []scrolls.Told{}}}
	for _, h := range hosts {
		c := hostCheck{name: h.Name}
		if c.scroll, c.err = s.loadOffline(ctx, h.Member); errors.Is(c.err, context.Canceled) {
			return c.err
		}
		var doubts *scrolls.Diagnostics
		if c.err == nil {
			doubts = warningsOf(c.scroll, nil)
		}
		own := validityOf(c.scroll, doubts, c.err)
		own.FormatVersion, own.Host = "", h.Name
		doc.Hosts, doc.Valid = append(doc.Hosts, own), doc.Valid && own.Valid
		result := ""
		if c.err != nil {
			result = c.err.Error()
		} else {
			open := "data that only the host can tell"
			if s.lacksKey(ctx, []*fleet.Host{h}) != nil {
				open = "values that need the age key or the host"
			}
			result = c.scroll.Name + ": " + describeValid(c.scroll, open)
			c.scroll = &scrolls.Scroll{Name: c.scroll.Name}
		}
		isNewDoubt := doubts != nil && !doubted[doubts.Error()]
		if isNewDoubt {
			doubted[doubts.Error()], warnings = true, append(warnings, doubts)
		}
		if isNewDoubt || (alike[result] == nil && c.err != nil) {
			doc.Diagnostics = append(doc.Diagnostics, own.Diagnostics...)
		}
		if alike[result] == nil {
			results = append(results, result)
		}
		alike[result] = append(alike[result], c)
	}
	var err error
	if s.Bool("json") {
		err = plan.WriteJSON(s.out, doc)
	} else {
		for _, w := range warnings {
			s.print(w)
		}
		for _, result := range results {
			err = errors.Join(err, s.tellChecked(result, alike[result]))
		}
	}
	if err == nil && !doc.Valid {
		return exitCode(exitError)
	}
	return err
}

// hostsValid is the JSON of golem validate for several hosts. Its diagnostics are those of all.
type hostsValid struct {
	validity
	Hosts []validity `json:"hosts"`
}

// mostNamed is how many valid hosts are told by name. More are counted.
const mostNamed = 10

func (s *session) tellChecked(result string, alike []hostCheck) error {
	names := make([]string, len(alike))
	for i, c := range alike {
		names[i] = c.name
	}
	hosts, first := strings.Join(names, ", "), alike[0]
	if first.err != nil {
		s.say("golem: ", "not valid for "+hosts+":")
		s.print(s.begin(first.err))
		return nil
	}
	if len(names) > mostNamed {
		hosts = plan.Count(len(names), "host", "hosts")
	}
	return s.printer().Say("%s", plan.Printable(first.scroll.Name+" is valid for "+hosts+strings.TrimPrefix(result, first.scroll.Name)+"."))
}
