package database

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/internal/hcltext"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// harmsOfGrantPatterns implements port.Kind.HarmsInText. It finds a grant in MariaDB's own spelling, like "wiki.*".
func harmsOfGrantPatterns(g *scrolls.Glyph) []port.Harm {
	grants := userArgumentsOf(g.Attrs).grants
	var pattern string
	var corrected []string
	for _, name := range slices.Sorted(maps.Keys(grants)) {
		database, isPattern := strings.CutSuffix(name, ".*")
		if isPattern {
			pattern, database = name, strings.Trim(database, "`")
		}
		if database == "*" {
			database = "NAME"
		}
		corrected = append(corrected, fmt.Sprintf("%s = %q", hcltext.Quote(database), grants[name]))
	}
	if pattern == "" {
		return nil
	}
	return []port.Harm{{
		Argument: "grants", What: fmt.Sprintf("grants takes the names of databases, and %q is none", pattern),
		Cures: []string{"grants = { " + strings.Join(corrected, ", ") + " }"},
	}}
}
