package dpkg

import (
	"slices"
	"strings"
)

// A Relation is one alternative of a dependency, or one name that a package provides.
type Relation struct {
	Name string
	// Op and Version restrict the version, as in "(>= 1.2)"; "" if any will do.
	Op, Version string
}

// parseRelations parses a field like Depends. Each dependency has one or more alternatives. Architectures are dropped,
// because apt checks them.
func parseRelations(field string) [][]Relation {
	var all [][]Relation
	for dependency := range strings.SplitSeq(field, ",") {
		var alternatives []Relation
		for alternative := range strings.SplitSeq(dependency, "|") {
			name, condition, _ := strings.Cut(alternative, "(")
			name, _, _ = strings.Cut(strings.TrimSpace(name), ":")
			if name == "" {
				continue
			}
			condition = strings.TrimSuffix(strings.TrimSpace(condition), ")")
			version := strings.TrimLeft(condition, "<>=")
			op := strings.TrimSuffix(condition, version)
			alternatives = append(alternatives, Relation{name, op, strings.TrimSpace(version)})
		}
		if len(alternatives) > 0 {
			all = append(all, alternatives)
		}
	}
	return all
}

// Satisfies reports whether the package matches a relation, by its own name or through Provides.
func (p *Package) Satisfies(r Relation) bool {
	if p.Name == r.Name && r.allows(p.Version) {
		return true
	}
	return slices.ContainsFunc(p.Provides, func(provided Relation) bool {
		if provided.Version == "" {
			return provided.Name == r.Name && r.Op == ""
		}
		return provided.Name == r.Name && r.allows(provided.Version)
	})
}

// allows reports whether a version meets the relation's condition.
func (r Relation) allows(version string) bool {
	order := CompareVersions(version, r.Version)
	switch r.Op {
	case "":
		return true
	case "<<":
		return order < 0
	case "<=", "<": // "<" and ">" are old spellings, and include the version itself
		return order <= 0
	case "=":
		return order == 0
	case ">=", ">":
		return order >= 0
	case ">>":
		return order > 0
	}
	return false
}
