package servers

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var updateDocs = flag.Bool("update-docs", false, "write the table of docs/effect.md anew")

func TestTheManualHasTheTableOfTheDescriptions(t *testing.T) {
	const page = "../../../docs/effect.md"
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	old := regexp.MustCompile(`(?m)^\| server \| golem does \|.*\n(\|.*\n)+`).FindString(string(text))
	switch table := manualTable(); {
	case old == "":
		t.Fatalf("%s has no table of servers", page)
	case old != table && *updateDocs:
		if err := os.WriteFile(page, []byte(strings.Replace(string(text), old, table, 1)), 0o644); err != nil {
			t.Fatal(err)
		}
	case old != table:
		t.Errorf("%s is outdated; -update-docs writes this table:\n%s", page, table)
	}
}

func manualTable() string {
	table := "| server | golem does | needs `restart_on` for | needs a trigger, since the action |\n|---|---|---|---|\n"
	byName := func(a, b *Server) int { return cmp.Compare(strings.ToLower(a.Name), strings.ToLower(b.Name)) }
	for _, s := range slices.SortedFunc(slices.Values(All()), byName) {
		if s.Load.Unasked == "" {
			continue
		}
		var starts, costs []string
		for _, start := range s.Load.Starts {
			starts = append(starts, start.What)
		}
		if s.Load.Reloads != "" {
			starts = append(starts, "a setting that golem does not know, unless you write `reload_on`")
		}
		for _, cost := range s.Load.Costs {
			costs = append(costs, strings.TrimSuffix(cost.Loss+" while "+cost.While, " while "))
		}
		table += fmt.Sprintf("| %s | %s | %s | %s |\n", s.Name, s.Load.Unasked, strings.Join(starts, "; "), strings.Join(costs, "; "))
	}
	return table
}
