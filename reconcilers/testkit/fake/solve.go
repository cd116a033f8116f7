package fake

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// A relation is one alternative of a dependency.
type relation struct{ name, op, version string }

func relations(field string) [][]relation {
	var all [][]relation
	for _, entry := range strings.Split(field, ",") {
		var any []relation
		for _, alt := range strings.Split(entry, "|") {
			f := strings.Fields(strings.NewReplacer("(", " ", ")", " ").Replace(alt))
			switch len(f) {
			case 1:
				any = append(any, relation{name: f[0]})
			case 3:
				any = append(any, relation{f[0], f[1], f[2]})
			}
		}
		if len(any) > 0 {
			all = append(all, any)
		}
	}
	return all
}

// Compare orders the plain versions that tests use: numbers with dots.
func Compare(a, b string) int {
	if a == "" && b == "" {
		return 0
	}
	firstA, restA, _ := strings.Cut(a, ".")
	firstB, restB, _ := strings.Cut(b, ".")
	x, _ := strconv.Atoi(firstA)
	y, _ := strconv.Atoi(firstB)
	return cmp.Or(cmp.Compare(x, y), Compare(restA, restB))
}

func (r relation) holds(version string) bool {
	c := Compare(version, r.version)
	return r.op == "" || map[string]bool{"<<": c < 0, "<=": c <= 0, "=": c == 0, ">=": c >= 0, ">>": c > 0}[r.op]
}

// is reports whether the package satisfies a relation, directly or through Provides.
func (p *Package) is(r relation) bool {
	if p.Name == r.name && r.holds(p.Version) {
		return true
	}
	return slices.ContainsFunc(relations(p.Provides), func(any []relation) bool { return any[0].name == r.name && r.op == "" })
}

// isNamedIn reports whether the package satisfies any relation in a field like Depends.
func (p *Package) isNamedIn(field string) bool {
	return slices.ContainsFunc(slices.Concat(relations(field)...), p.is)
}

// A set is a choice of packages, by id.
type set map[string]*Package

func (s set) satisfies(any []relation) bool {
	for _, p := range s {
		if slices.ContainsFunc(any, p.is) {
			return true
		}
	}
	return false
}

func (s set) satisfiesAll(depends string) bool {
	return !slices.ContainsFunc(relations(depends), func(any []relation) bool { return !s.satisfies(any) })
}

// Candidate returns a package's newest version in the archive, or nil.
func (m *Machine) Candidate(name string) *Package {
	var best *Package
	for _, p := range m.Archive {
		if m.id(p) == name && (best == nil || Compare(p.Version, best.Version) > 0) {
			best = p
		}
	}
	return best
}

// A solver resolves dependencies and conflicts, like apt.
type solver struct {
	m       *Machine
	next    set
	keep    map[string]bool // requested packages, whose version must not change
	refused map[string]bool // packages that must not be installed
	brought map[string]bool
	// recommends also installs recommended packages.
	recommends bool
	said       string // apt's message if there is no solution
}

// solve returns the packages that are installed after a request to install the given set and to remove the given ids.
// If the request is impossible, it returns apt's error message.
func (m *Machine) solve(want set, away []string, recommends bool) (set, string) {
	s := &solver{m: m, next: m.installed(), keep: map[string]bool{}, refused: map[string]bool{}, brought: map[string]bool{}, recommends: recommends}
	for _, id := range away {
		delete(s.next, id)
		s.refused[id] = true
	}
	for id, p := range want {
		s.next[id], s.keep[id] = p, true
		if have := m.Packages[id]; !have.there() {
			s.brought[id] = true
		}
	}
	for range 200 {
		if s.said != "" || !s.fix() {
			break
		}
	}
	return s.next, s.said
}

func (m *Machine) installed() set {
	s := set{}
	for id, i := range m.Packages {
		if i.there() {
			s[id] = i.Package
		}
	}
	return s
}

// fix resolves one conflict, missing dependency or recommendation. It returns false if none is left.
func (s *solver) fix() bool {
	for _, id := range slices.Sorted(maps.Keys(s.next)) {
		p := s.next[id]
		for _, any := range relations(p.Conflicts) {
			for _, other := range slices.Sorted(maps.Keys(s.next)) {
				if other != id && s.next[other].is(any[0]) {
					s.part(id, other)
					return true
				}
			}
		}
		for _, any := range relations(p.Depends) {
			if !s.next.satisfies(any) {
				s.bring(id, any)
				return true
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(s.brought)) {
		p := s.next[id]
		if p == nil || !s.recommends {
			continue
		}
		for _, any := range relations(p.Recommends) {
			if s.next.satisfies(any) || s.refused[id+" recommends"] {
				continue
			}
			if c := s.m.Candidate(any[0].name); c != nil && s.fits(c) {
				s.next[s.m.id(c)], s.brought[s.m.id(c)] = c, true
				return true
			}
			s.refused[id+" recommends"] = true
		}
	}
	return false
}

// fits reports whether a package can be added without installing or removing any other.
func (s *solver) fits(p *Package) bool {
	if s.refused[s.m.id(p)] || s.next[s.m.id(p)] != nil {
		return false
	}
	excludes := func(a, b *Package) bool {
		return slices.ContainsFunc(relations(a.Conflicts), func(any []relation) bool { return b.is(any[0]) })
	}
	for _, other := range s.next {
		if excludes(p, other) || excludes(other, p) {
			return false
		}
	}
	return s.next.satisfiesAll(p.Depends)
}

// part resolves a conflict by removing one of the two packages.
func (s *solver) part(id, other string) {
	switch {
	case !s.keep[other] && !s.brought[other]:
		delete(s.next, other)
		s.refused[other] = true
	case !s.keep[id] && !s.brought[id]:
		delete(s.next, id)
		s.refused[id] = true
	default:
		s.said = " " + id + " : Conflicts: " + other
	}
}

// bring adds a package that satisfies a dependency of id. If there is none, it removes id or fails the request.
func (s *solver) bring(id string, any []relation) {
	for _, r := range any {
		var best *Package
		for _, p := range s.m.Archive {
			at := s.m.id(p)
			if !p.is(r) || s.refused[at] || s.keep[at] || p != s.m.Candidate(at) && s.next[at] != nil {
				continue
			}
			if best == nil || at == best.Name && Compare(p.Version, best.Version) > 0 {
				best = p
			}
		}
		if best != nil {
			at := s.m.id(best)
			if s.next[at] == nil {
				s.brought[at] = true
			}
			s.next[at] = best
			return
		}
	}
	if s.keep[id] || s.brought[id] {
		s.said = " " + id + " : Depends: " + any[0].name + " but it is not going to be installed"
		return
	}
	delete(s.next, id)
	s.refused[id] = true
}

// dropUnneeded deletes the packages that "apt-get autoremove" would remove.
func (s set) dropUnneeded(auto func(id string) bool) {
	needed := map[string]bool{}
	var visit func(id string)
	visit = func(id string) {
		if needed[id] {
			return
		}
		needed[id] = true
		for other, p := range s {
			if p.isNamedIn(s[id].Depends) || p.isNamedIn(s[id].Recommends) {
				visit(other)
			}
		}
	}
	for id, p := range s {
		if !auto(id) || p.Essential {
			visit(id)
		}
	}
	maps.DeleteFunc(s, func(id string, _ *Package) bool { return !needed[id] })
}
