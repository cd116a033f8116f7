package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// collectionsTable compares the processor time and the memory for a large map, list or TOML file with those for a tenth of it.
func collectionsTable(golem string) (string, error) {
	var goals []goal
	for _, row := range []struct {
		what    string
		few     int
		measure func(golem, dir string, n int) (run, error)
	}{
		{"sites with `lookup`", 300, validateSites("local.sites", "lookup(local.sites, each.key).port")},
		{"sites with `length`", 300, validateSites("local.sites", "length(local.sites)")},
		{"sites with `contains` and `keys`", 300, validateSites("local.sites", "contains(keys(local.sites), each.key)")},
		{"sites with a template that gets them all", 300, validateSites("local.sites", `templatestring("$${all[name].port}", { all = local.sites, name = each.key })`)},
		{"sites with a splat of them all", 300, validateSites("local.sites", "index(values(local.sites)[*].port, each.value.port)")},
		{"sites with a `for` over them all", 300, validateSites("local.sites", "{ for site in local.sites : site.port => site.name }[each.value.port]")},
		{"items in a conditional object", 2000, validateSites("{ a = 1 }", "true ? { names = keys(local.sites) } : { names = [] }")},
		{"items in a conditional list", 2000, validateSites("{ a = 1 }", "true ? [for name in keys(local.sites) : name] : []")},
		{"tables in TOML, one `entry`", 10_000, changeTables(1)},
		{"tables in TOML, twenty entries", 1000, changeTables(20)},
	} {
		var took [2]runs
		for turn := range 6 { // both sizes in turns, so that a change of the machine's speed affects both
			dir, err := os.MkdirTemp("", "golem-bench")
			if err != nil {
				return "", err
			}
			r, err := row.measure(golem, dir, []int{row.few, 10 * row.few}[turn%2])
			if err := errors.Join(err, os.RemoveAll(dir)); err != nil {
				return "", err
			}
			took[turn%2] = append(took[turn%2], r)
		}
		what := fmt.Sprintf("%d / %d %s (%.0f ms / %.0f ms)", 10*row.few, row.few, row.what, took[1].cpu(), took[0].cpu())
		goals = append(goals,
			goal{what: what, is: took[1].cpu() / took[0].cpu(), most: mostGrowth},
			goal{what: "their memory", is: took[1].memory() / took[0].memory(), most: mostGrowth})
	}
	return goalsText(goals), nil
}

// validateSites measures a scroll with n sites in local.sites, and a file with the value of an expression for each instance.
func validateSites(instances, expression string) func(golem, dir string, n int) (run, error) {
	const scroll = "locals {\n sites = {\n%s}\n}\nfile \"site\" {\n for_each = %s\n path = \"/${each.key}\"\n content = jsonencode(%s)\n}\n"
	return func(golem, dir string, n int) (run, error) {
		sites := numbered("s%d = { port = %[1]d, name = \"s%[1]d.example.org\", tls = true }\n", n)
		return validation{golem, fmt.Sprintf(scroll, sites, instances, expression), 1}.measureIn(dir)
	}
}

// changeTables measures an apply that changes some values in a TOML file of n tables.
func changeTables(entries int) func(golem, dir string, n int) (run, error) {
	return func(golem, dir string, n int) (run, error) {
		scroll, root := filepath.Join(dir, "sites.hcl"), filepath.Join(dir, "root")
		tables := numbered("[s%d]\nport = %[1]d\nname = \"s%[1]d\"\n", n)
		blocks := numbered("entry \"e%d\" {\n path = \"/sites.toml\"\n key = \"s%[1]d.port\"\n value = 8080\n}\n", entries)
		err := errors.Join(os.Mkdir(root, 0o755), os.WriteFile(filepath.Join(root, "sites.toml"), []byte(tables), 0o644),
			os.WriteFile(scroll, []byte(blocks), 0o644))
		if err != nil {
			return run{}, err
		}
		return timed(nil, golem, "--root", root, "--state", filepath.Join(dir, "planroom.db"), "apply", "--auto-approve", scroll)
	}
}
