package status

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/apply"
	"golem/plan"
)

// Unanswered returns the status of a host that gave none.
func Unanswered(why, next string) *Host {
	return &Host{Problems: []Problem{{Kind: NoAnswer, Text: why, Next: next}}}
}

// FleetText prints a row for each host and scroll, and each problem once. nextFor words a next step for the hosts of some indexes.
func FleetText(out *plan.Printer, hosts []*Host, nextFor func(next string, hosts []int) string) error {
	var rows []row
	failing := 0
	for _, h := range hosts {
		if !h.OK {
			failing++
		}
		scrolls := h.Scrolls
		if len(scrolls) == 0 {
			scrolls = []Scroll{{}}
		}
		for _, s := range scrolls {
			r := h.row(s)
			rows = append(rows, row{r.rank, slices.Insert(r.cells, 0, plan.Printable(h.Name))})
		}
	}
	var problems []Problem
	for _, p := range sharedProblems(hosts) {
		subject := someNames(hosts, p.hosts)
		if p.Scroll != "" {
			subject += " (" + p.Scroll + ")"
		}
		problems = append(problems, Problem{Kind: p.Kind, Text: subject + ": " + p.Text, Next: nextFor(p.Next, p.hosts)})
	}
	all := plan.Count(len(hosts), "host", "hosts")
	verdict := out.Good("OK") + ": " + all + "."
	if failing > 0 {
		verdict = fmt.Sprintf("%s: %d of %s.", out.Bad("Not OK"), failing, all)
	}
	return errors.Join(showTable(out, rows, "HOST"), showProblems(out, problems), out.Printf("\n%s\n", verdict))
}

// A sharedProblem is a problem with the indexes of the hosts that have it.
type sharedProblem struct {
	Problem
	hosts []int
}

// sharedProblems lists the hosts' problems, each once and the worst first. Upgrades and reboots are summed up.
func sharedProblems(hosts []*Host) (all []*sharedProblem) {
	var sum Upgrades
	for _, h := range hosts {
		if h.Upgrades != nil {
			sum = Upgrades{sum.Waiting + h.Upgrades.Waiting, sum.Security + h.Upgrades.Security}
		}
	}
	byGist := map[Problem]*sharedProblem{}
	for i, h := range hosts {
		for _, p := range h.Problems {
			switch p.Kind {
			case Upgrade:
				p.Text = sum.sentence()
			case Reboot:
				p.Text = "a reboot is wanted"
			}
			gist := Problem{p.Kind, p.Scroll, apply.Gist(p.Text), p.Next}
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

// MostNamed is how many hosts a problem names.
const MostNamed = 3

func someNames(hosts []*Host, indexes []int) string {
	var names []string
	for _, i := range indexes[:min(len(indexes), MostNamed)] {
		names = append(names, hosts[i].Name)
	}
	if more := len(indexes) - MostNamed; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), more)
	}
	return strings.Join(names, ", ")
}
