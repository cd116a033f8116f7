package status

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/apply"
	"golem/plan"
)

// UnreachableHost returns a placeholder status for a host that did not report one.
func UnreachableHost(why, next string) *Host {
	return &Host{Problems: []Problem{{Kind: NoAnswer, Text: why, Next: next}}}
}

// PrintFleet prints a row for each host and scroll, and then each distinct problem. nextFor adapts a suggested command
// to the hosts with the given indexes.
func PrintFleet(out *plan.Printer, hosts []*Host, nextFor func(next string, hosts []int) string) error {
	hosts = slices.Clone(hosts)
	for i, h := range hosts {
		hosts[i] = h.forText()
	}
	var rows []row
	failing, outdated := 0, 0
	for _, h := range hosts {
		if !h.OK {
			failing++
		} else if h.isOutdated() {
			outdated++
		}
		for _, r := range h.rows() {
			rows = append(rows, row{r.rank, slices.Insert(r.cells, 0, plan.Printable(h.Name))})
		}
	}
	var problems []Problem
	for _, p := range mergeProblems(hosts) {
		subject := abbreviateHostNames(hosts, p.hosts)
		if p.Scroll != "" {
			subject += " (" + p.Scroll + ")"
		}
		problems = append(problems, Problem{Kind: p.Kind, Text: subject + ": " + p.Text, Next: nextFor(p.Next, p.hosts)})
	}
	all := plan.Count(len(hosts), "host", "hosts")
	verdict := out.Good("OK") + ": " + all + "."
	if failing > 0 {
		verdict = fmt.Sprintf("%s: %d of %s.", out.Bad("Not OK"), failing, all)
	} else if outdated > 0 {
		verdict = fmt.Sprintf("%s: %d of %s.", out.Warn("Not in sync"), outdated, all)
	}
	return errors.Join(showTable(out, rows, "HOST"), showCheckouts(out, hosts), showProblems(out, problems), out.Printf("\n%s\n", verdict))
}

// A sharedProblem is a problem with the indexes of the hosts that have it.
type sharedProblem struct {
	Problem
	hosts []int
}

// mergeProblems lists the distinct problems of all hosts, worst first. All pending upgrades become one problem, and so
// do all pending reboots.
func mergeProblems(hosts []*Host) (all []*sharedProblem) {
	var sum UpgradeCounts
	for _, h := range hosts {
		if h.Upgrades != nil {
			sum = UpgradeCounts{Waiting: sum.Waiting + h.Upgrades.Waiting, Security: sum.Security + h.Upgrades.Security}
		}
	}
	byGist := map[Problem]*sharedProblem{}
	for i, h := range hosts {
		for _, p := range h.Problems {
			switch p.Kind {
			case Upgrade:
				p.Text = sum.describe()
			case Reboot:
				p.Text = "a reboot is wanted"
			}
			gist := Problem{Kind: p.Kind, Scroll: p.Scroll, Text: apply.Gist(p.Text), Next: p.Next}
			if byGist[gist] == nil {
				byGist[gist] = &sharedProblem{Problem: p}
				all = append(all, byGist[gist])
			}
			byGist[gist].hosts = slices.Compact(append(byGist[gist].hosts, i))
		}
	}
	slices.SortStableFunc(all, func(a, b *sharedProblem) int { return a.Kind.rank() - b.Kind.rank() })
	return all
}

// MaxHostNames is the maximum number of hosts that are named for one problem.
const MaxHostNames = 3

func abbreviateHostNames(hosts []*Host, indexes []int) string {
	var names []string
	for _, i := range indexes[:min(len(indexes), MaxHostNames)] {
		names = append(names, hosts[i].Name)
	}
	if more := len(indexes) - MaxHostNames; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), more)
	}
	return strings.Join(names, ", ")
}
