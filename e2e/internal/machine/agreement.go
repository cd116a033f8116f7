package machine

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golem/e2e/internal/harness"
)

// pastOf has the verbs of a plan, each with the word that the run reports.
var pastOf = map[string]string{
	"create": "created", "add": "added", "install": "installed", "run": "run", "start": "started", "change": "changed",
	"replace": "replaced", "upgrade": "upgraded", "downgrade": "downgraded", "enable": "enabled", "disable": "disabled",
	"mask": "masked", "unmask": "unmasked", "repair": "repaired", "stop": "stopped", "close": "closed", "undo": "undone",
	"restore": "restored", "remove": "removed", "record": "recorded", "forget": "forgotten",
}

var (
	planHeading = regexp.MustCompile(`\ngolem (plan|destroy) · `)
	plannedLine = regexp.MustCompile(`(?m)^  [-+~!·] ([a-z_]+:.*?)  +([a-z]+)(?: +(.*))?$`)
	enactedLine = regexp.MustCompile(`(?m)^\S.*?: ([a-z]+) ([a-z_]+:.*)$`)
	// unlistedLine matches the counts of the changes in modules that a plan does not name.
	unlistedLine = regexp.MustCompile(`(?m)^(?:  |Also in modules .*: )(?:(\d+) new files?)?(?:, | and )?(?:(\d+) glyphs? that (?:is|are) already correct)?`)
	// openResult matches the words with which a plan leaves a result to the run.
	openResult = regexp.MustCompile(`known during the run|it (stays|goes) if|it stays as long as|apply (asks again|decides)|golem decides|once it is there|removed if a package installs it`)
)

// Disagreements compares the plan in the output of a run with the changes that the run reports. It returns none for output
// without both, like JSON.
func Disagreements(output string) (all []string) {
	plan, report, _ := strings.Cut(output, "\nPlan: ")
	if !strings.Contains(report, ": started") {
		return nil
	}
	if parts := planHeading.Split(report, 2); len(parts) == 2 && strings.Contains(parts[0], ": started") {
		report, all = parts[0], Disagreements(parts[1])
	}
	unlisted := countUnlisted(plan)
	plan, _, _ = strings.Cut(plan, "\nDependencies ")
	done := map[string][]string{}
	for _, m := range enactedLine.FindAllStringSubmatch(report, -1) {
		done[m[2]] = append(done[m[2]], m[1])
	}
	planned := map[string]bool{}
	for _, m := range plannedLine.FindAllStringSubmatch(plan, -1) {
		key, past := m[1], pastOf[m[2]]
		if planned[key] = true; past != "" && !slices.Contains(done[key], past) && !openResult.MatchString(m[3]) {
			all = append(all, fmt.Sprintf("%s: the plan says %q, the run %q", key, m[2], done[key]))
		}
	}
	for key, did := range done {
		switch at := slices.IndexFunc(did, isEffect); {
		case planned[key] || at < 0:
		case unlisted[did[at]] > 0 && (did[at] == "recorded" || strings.HasPrefix(key, "file:")):
			unlisted[did[at]]--
		default:
			all = append(all, fmt.Sprintf("%s: the plan lacks it, the run says %q", key, did))
		}
	}
	slices.Sort(all)
	return all
}

// countUnlisted returns the numbers of changes that a plan only counts, by the word that the run reports.
func countUnlisted(plan string) map[string]int {
	counts := map[string]int{}
	for _, m := range unlistedLine.FindAllStringSubmatch(plan, -1) {
		for i, past := range []string{"created", "recorded"} {
			if n, err := strconv.Atoi(m[i+1]); err == nil {
				counts[past] += n
			}
		}
	}
	return counts
}

// isEffect reports whether a word is the past of a plan's verb, and not one that a trigger uses, too.
func isEffect(word string) bool {
	for _, past := range pastOf {
		if past == word {
			return word != "run"
		}
	}
	return false
}

// ReportDisagreements compares the changes in the JSON report of a run with what its settled leaves did. It returns none for
// other output.
func ReportDisagreements(output string) (all []string) {
	var report struct {
		Type    string
		Changes []struct {
			Leaf, Key, Op, Effect, Reason string
			Open                          bool `json:"known_during_run"`
		}
		Leaves []struct {
			Leaf, Outcome string
			Glyphs        []struct {
				Key, Op string
				Changed bool
			}
		}
	}
	output = strings.TrimSpace(output)
	if json.Unmarshal([]byte(output[strings.LastIndex(output, "\n")+1:]), &report) != nil || report.Type != "report" {
		return nil
	}
	planned, done, open := []string{}, []string{}, map[string]bool{}
	for _, leaf := range report.Leaves {
		if leaf.Outcome != "settled" {
			continue
		}
		for _, c := range report.Changes {
			byScript := c.Effect == "start" && strings.Contains(c.Reason, "comes with apt:") // the package may start its unit itself
			if open[c.Key] = open[c.Key] || c.Open || byScript || openResult.MatchString(c.Reason); c.Leaf == leaf.Leaf && !open[c.Key] {
				planned = append(planned, fmt.Sprintf("%s %s, changed %t", c.Op, c.Key, c.Effect != "forget" && c.Effect != "record"))
			}
		}
		for _, g := range leaf.Glyphs {
			if !open[g.Key] {
				done = append(done, fmt.Sprintf("%s %s, changed %t", g.Op, g.Key, g.Changed))
			}
		}
	}
	for _, line := range harness.Without(planned, done) {
		all = append(all, "only the plan has: "+line)
	}
	for _, line := range harness.Without(done, planned) {
		all = append(all, "only the run has: "+line)
	}
	return all
}

// checkAgreement wants a run to report the keys and effects of its plan. Of a run that failed, JSON tells which leaves settled.
func (m *Machine) checkAgreement(a harness.Answer) {
	m.T.Helper()
	all := ReportDisagreements(a.Stdout)
	if a.Code == 0 {
		all = append(all, Disagreements(a.Stdout)...)
	}
	if len(all) > 0 {
		m.T.Errorf("the run and its plan disagree:\n%s\n\n%s", strings.Join(all, "\n"), a.Stdout)
	}
}
