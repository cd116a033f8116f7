package dnf

import (
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/system/libdnf"
)

// wishes are changes to packages, of which golem makes as many as the dependencies allow, and nothing else.
type wishes struct {
	now database
	// to has the wished versions of each name. settle removes the wishes that cannot be met.
	to map[string]versions
	// obstacles says why, for each of those.
	obstacles map[string]obstacle
}

// An obstacle keeps a package from changing.
type obstacle struct {
	text string
	// neededBy names the package that needs it, and rival the one that conflicts with it, if that is the obstacle.
	neededBy, rival string
	isWeak          bool
	// isExcluded is true if a lock or an exclude hides the installed or the returning version.
	isExcluded bool
	// lacksDependency is true for a returning package that needs one that is not installed.
	lacksDependency bool
	// successor names a package that meets the same need, and that only a later transaction installs.
	successor string
}

func newWishes(now database) *wishes {
	return &wishes{now, map[string]versions{}, map[string]obstacle{}}
}

// request returns the question for dnf, or false if no version is to change.
func (ws *wishes) request() (libdnf.Request, bool) {
	r := libdnf.Request{Verb: libdnf.Relate}
	for _, name := range slices.Sorted(maps.Keys(ws.to)) {
		if now := ws.now.packages[name]; !ws.to[name].same(now) {
			r.Subjects, r.Returning = append(r.Subjects, name), append(r.Returning, ws.to[name].without(now)...)
		}
	}
	return r, len(r.Subjects) > 0
}

// settle gives up wishes until every dependency is met. holds says whether a weak dependency keeps a name.
func (ws *wishes) settle(relations libdnf.Reply, holds func(by libdnf.Package, name string) bool) {
	s := &settlement{ws, relations, holds, map[string]libdnf.Package{}}
	for _, p := range ws.now.without(database{}) {
		s.known[p.NEVRA()] = p
	}
	for _, to := range ws.to {
		for _, p := range to {
			s.known[p.NEVRA()] = p
		}
	}
	for _, nevra := range relations.Protected {
		if p := s.known[nevra]; len(ws.to[p.Name]) == 0 {
			s.giveUp(p.Name, obstacle{text: "dnf protects it"})
		}
	}
	for _, nevra := range relations.Excluded {
		switch p := s.known[nevra]; {
		case ws.now.packages[p.Name].has(p) && !ws.to[p.Name].has(p):
			s.giveUp(p.Name, obstacle{text: "dnf's settings exclude it", isExcluded: true})
		case !ws.now.packages[p.Name].has(p) && !p.WasHidden:
			s.giveUp(p.Name, obstacle{text: "dnf's versionlock forbids version " + p.Version, isExcluded: true})
		}
	}
	for hasChanged := true; hasChanged; {
		hasChanged = s.resolveConflict() || s.meetNeed()
	}
}

type settlement struct {
	*wishes
	relations libdnf.Reply
	holds     func(by libdnf.Package, name string) bool
	known     map[string]libdnf.Package // by NEVRA
}

// giveUp reports whether there was a wish for the name.
func (s *settlement) giveUp(name string, why obstacle) bool {
	_, isWished := s.to[name]
	if isWished {
		delete(s.to, name)
		s.obstacles[name] = why
	}
	return isWished
}

// isInResult reports whether a package is installed once the remaining wishes are met.
func (s *settlement) isInResult(nevra string) bool {
	p, isKnown := s.known[nevra]
	if to, isWished := s.to[p.Name]; isKnown && isWished {
		return to.has(p)
	}
	return s.now.packages[p.Name].has(p)
}

// willExist reports whether a package is installed once the later glyphs are applied, too.
func (s *settlement) willExist(nevra string) bool {
	_, isWished := s.to[s.known[nevra].Name]
	return s.isInResult(nevra) || (!isWished && slices.Contains(s.relations.Later, nevra))
}

// isMet reports whether a need is met. rpm checks the hard ones in each transaction, so a later package comes too late for them.
func (s *settlement) isMet(need libdnf.Need) bool {
	if !need.IsWeak && s.isInResult(need.By) {
		return slices.ContainsFunc(need.On, s.isInResult)
	}
	return !s.willExist(need.By) || slices.ContainsFunc(need.On, s.willExist)
}

func nameIn(nevra string) string {
	withVersion, _, _ := strings.CutLast(nevra, "-")
	name, _, _ := strings.CutLast(withVersion, "-")
	return name
}

func (s *settlement) resolveConflict() bool {
	return slices.ContainsFunc(s.relations.Conflicts, func(pair [2]string) bool {
		rival := nameIn(pair[1])
		return s.willExist(pair[0]) && s.willExist(pair[1]) && s.giveUp(nameIn(pair[0]), obstacle{text: "it conflicts with " + rival, rival: rival})
	})
}

// meetNeed finds one unmet dependency. It keeps an installed package that meets it, or else gives up the package that has it.
func (s *settlement) meetNeed() bool {
	for _, need := range s.relations.Needs {
		if s.isMet(need) {
			continue
		}
		by := nameIn(need.By)
		for _, nevra := range need.On {
			p := s.known[nevra]
			why := obstacle{text: by + " needs it", neededBy: by, isWeak: need.IsWeak}
			if need.IsWeak {
				why.text = by + " recommends it"
			}
			if at := slices.IndexFunc(need.On, s.willExist); at >= 0 {
				why.successor = nameIn(need.On[at])
				why.text += " until " + why.successor + " is installed"
			}
			counts := !need.IsWeak || slices.Contains(s.relations.Later, need.By) || s.holds(s.known[need.By], p.Name)
			if counts && s.now.packages[p.Name].has(p) && s.giveUp(p.Name, why) {
				return true
			}
		}
		isReturning := !s.now.packages[by].has(s.known[need.By])
		if isReturning && !need.IsWeak && s.giveUp(by, obstacle{text: "it needs " + need.Text, lacksDependency: true}) {
			return true
		}
	}
	return false
}
