package plan

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/plan/layout"
	"golem/reconcilers/system/facts"
	"golem/scrolls"
)

// A DataView is the result of one data block, as a plan shows it.
type DataView struct {
	Name      string            `json:"name"`
	Values    map[string]string `json:"values,omitempty"` // empty if sensitive, or if reading failed without a default
	Sensitive bool              `json:"sensitive"`
	// Protected is true if the values come from a file that is not world-readable.
	Protected bool `json:"protected,omitempty"`
	// Pending is true if the values are known only during the run.
	Pending bool `json:"pending,omitempty"`
	// Why is the reason that the values could not be read. Values then holds the default, if there is one.
	Why string `json:"why,omitempty"`

	hasNoValue bool   // reading failed, and there is no default
	knownWhen  string // when pending values are known
}

func dataViews(s *scrolls.Scroll) []DataView {
	var all []DataView
	for _, d := range s.Data {
		v := DataView{Name: d.Name, Sensitive: d.Secret, Why: validUTF8(d.Why), hasNoValue: d.Values == nil}
		_, v.Pending = d.Values[scrolls.StandIn]
		v.knownWhen = cmp.Or(d.Values[scrolls.StandIn], "during the run")
		_, v.Protected = d.Values[scrolls.Protected]
		if !d.Secret {
			v.Values = maps.Clone(d.Values)
			delete(v.Values, scrolls.Protected)
		}
		all = append(all, v)
	}
	return all
}

// warnOfData adds the warnings that the scroll's data commands print. Those of a module are named by its block.
func (pl *planner) warnOfData() {
	for _, d := range pl.Scroll.Data {
		name, _, _ := strings.Cut(d.Name, "/data.")
		for line := range strings.Lines(d.Values["stdout"]) {
			if message, isWarning := strings.CutPrefix(strings.TrimSpace(line), facts.WarningPrefix); isWarning && !d.Secret {
				pl.plan.Warnings = append(pl.plan.Warnings, Warning{Key: name, Message: validUTF8(message)})
			}
		}
	}
}

func isOnlyWarnings(text string) bool {
	return !slices.ContainsFunc(strings.Split(text, "\n"), func(line string) bool { return !strings.HasPrefix(line, facts.WarningPrefix) })
}

// lockoutData is the block by which the modules sshd and firewall, also their released copies, warn of a lock-out.
const lockoutData = "/data.command.lockout"

// writeData writes the values that the scroll read from the host. Empty results and the values of modules appear only
// with --verbose.
func (out *Printer) writeData(b *strings.Builder, all []DataView) {
	var lines []string
	for _, d := range all {
		isMinor := strings.Contains(d.Name, "/data.") && !strings.HasSuffix(d.Name, lockoutData)
		if isMinor && !out.style.Verbose {
			continue
		}
		addLine := func(name, text string) {
			lines = append(lines, "  "+out.width.Clip(name+"  "+Printable(text), 2))
		}
		because := ""
		if d.Why != "" {
			because = "  (default, since it could not be read: " + d.Why + ")"
		}
		names := slices.Sorted(maps.Keys(d.Values))
		names = slices.DeleteFunc(names, func(name string) bool { return d.Values[name] == "" || isOnlyWarnings(d.Values[name]) })
		switch {
		case d.Pending:
			addLine(d.Name, "(known "+d.knownWhen+")")
		case d.hasNoValue:
			addLine(d.Name, "could not be read: "+d.Why)
		case d.Sensitive && d.Protected:
			addLine(d.Name, scrolls.Hidden+"  not everybody may read the file")
		case d.Sensitive:
			addLine(d.Name, scrolls.Hidden+because)
		case len(names) == 0 && (d.Why != "" || out.style.Verbose):
			addLine(d.Name, "(empty)"+because)
		}
		for _, name := range names {
			first, rest, more := strings.Cut(strings.TrimSpace(d.Values[name]), "\n")
			if more {
				first += fmt.Sprintf(" … (%s more)", Count(strings.Count(rest, "\n")+1, "line", "lines"))
			}
			addLine(d.Name+"."+name, first+because)
		}
	}
	layout.Section(b, out.Bold("Data"), lines)
}

// excludeUnreadableData returns an error for each leaf whose data blocks could not be read, and for each leaf that
// needs such a leaf. The returned choice excludes these leaves. It also excludes every applied key that they might
// still declare, so that the run does not remove it.
func (p Part) excludeUnreadableData() (lacking map[string]error, choice *Choice) {
	lacking = map[string]error{}
	if p.Scroll == nil {
		return lacking, p.Choice
	}
	var all []string
	declared, held, unsure := map[scrolls.Key]bool{}, map[scrolls.Key]bool{}, false
	for _, leaf := range p.Scroll.Leaves {
		all = append(all, leaf.Path)
		if leaf.Lacks != "" {
			lacking[leaf.Path] = lackOfData(p.Scroll, leaf)
		}
		for _, g := range leaf.Glyphs {
			declared[g.Key] = true
		}
		for _, key := range leaf.Held {
			held[key] = true
		}
		unsure = unsure || leaf.Unsure
	}
	if len(lacking) == 0 {
		return lacking, p.Choice
	}
	for _, a := range p.Applied { // for the leaves that left the scroll
		all = append(all, a.Leaf)
	}
	p.addDependentLeaves(lacking, all)
	own := *cmp.Or(p.Choice, &Choice{})
	own.Excludes = slices.Concat(own.Excludes, slices.Sorted(maps.Keys(lacking)))
	for _, a := range p.Applied {
		mayBeDeclared := unsure || held[a.Key]
		if a.Lineage == p.Lineage && !declared[a.Key] && mayBeDeclared {
			own.Excludes = append(own.Excludes, string(a.Key))
		}
	}
	return lacking, &own
}

// lackOfData returns the error of a leaf whose data blocks were not read.
func lackOfData(s *scrolls.Scroll, leaf *scrolls.Leaf) error {
	for _, d := range s.Data {
		if refused := refuseData(s, d); len(refused) > 0 && leaf.LacksData(d.Name) {
			return refused[0]
		}
	}
	return errors.New(leaf.Lacks)
}

// selectsNothing reports whether choice excludes every glyph, or is invalid.
func (p Part) selectsNothing(choice *Choice) bool {
	_, err := choice.Pick(p.Scroll, p.Lineage, p.Applied)
	return err != nil
}

// firstLeafError returns the error of the first leaf in alphabetical order, ignoring any NeedsError.
func firstLeafError(leaves map[string]error) error {
	for _, leaf := range slices.Sorted(maps.Keys(leaves)) {
		if !errors.As(leaves[leaf], new(*NeedsError)) {
			return fmt.Errorf("plan %s: %w", leaf, leaves[leaf])
		}
	}
	return nil
}
