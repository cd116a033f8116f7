package plan

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/plan/internal/layout"
	"golem/scrolls"
)

// A DataView is what a plan tells of a data block: what its scroll was made of.
type DataView struct {
	Name      string            `json:"name"`
	Values    map[string]string `json:"values,omitempty"` // none where they are sensitive, or could not be read
	Sensitive bool              `json:"sensitive"`
	// Protected says that the values are from a file that not everybody may read.
	Protected bool `json:"protected,omitempty"`
	// Pending says that the run will make the values.
	Pending bool `json:"pending,omitempty"`
	// Why says why the values could not be read. They are the default then, if there is one.
	Why string `json:"why,omitempty"`

	unread bool // there is no value, and no default
}

// dataViews tells the data of a scroll.
func dataViews(s *scrolls.Scroll) []DataView {
	var all []DataView
	for _, d := range s.Data {
		v := DataView{Name: d.Name, Sensitive: d.Secret, Why: valid(d.Why), unread: d.Values == nil}
		_, v.Pending = d.Values[scrolls.StandIn]
		_, v.Protected = d.Values[scrolls.Protected]
		if !d.Secret {
			v.Values = maps.Clone(d.Values)
			delete(v.Values, scrolls.Protected)
		}
		all = append(all, v)
	}
	return all
}

// data writes the values that the scroll read from the host. Only --verbose lists those that were read and are empty.
func (out *Printer) data(b *strings.Builder, all []DataView) {
	var lines []string
	for _, d := range all {
		say := func(name, text string) {
			lines = append(lines, "  "+out.width.Clip(name+"  "+Printable(text), 2))
		}
		because := ""
		if d.Why != "" {
			because = "  (default, since it could not be read: " + d.Why + ")"
		}
		names := slices.Sorted(maps.Keys(d.Values))
		names = slices.DeleteFunc(names, func(name string) bool { return d.Values[name] == "" })
		switch {
		case d.Pending:
			say(d.Name, "(known during the run)")
		case d.unread:
			say(d.Name, "could not be read: "+d.Why)
		case d.Sensitive && d.Protected:
			say(d.Name, scrolls.Hidden+"  not everybody may read the file")
		case d.Sensitive:
			say(d.Name, scrolls.Hidden+because)
		case len(names) == 0 && (d.Why != "" || out.style.Verbose):
			say(d.Name, "(empty)"+because)
		}
		for _, name := range names {
			first, rest, more := strings.Cut(strings.TrimSpace(d.Values[name]), "\n")
			if more {
				first += fmt.Sprintf(" … (%s more)", Count(strings.Count(rest, "\n")+1, "line", "lines"))
			}
			say(d.Name+"."+name, first+because)
		}
	}
	layout.Section(b, out.Bold("Data"), lines)
}

// withoutData returns the leaves whose data could not be read, and those that need them, each with why. The choice is
// without them, and without all that they may declare.
func (p Part) withoutData() (lacking map[string]error, choice *Choice) {
	lacking = map[string]error{}
	if p.Scroll == nil {
		return lacking, p.Choice
	}
	var all []string
	declared, held, unsure := map[scrolls.Key]bool{}, map[scrolls.Key]bool{}, false
	for _, leaf := range p.Scroll.Leaves {
		all = append(all, leaf.Path)
		if leaf.Lacks != "" {
			lacking[leaf.Path] = errors.New(leaf.Lacks)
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
	p.withNeeds(lacking, all)
	own := *cmp.Or(p.Choice, &Choice{})
	own.Excludes = slices.Concat(own.Excludes, slices.Sorted(maps.Keys(lacking)))
	for _, a := range p.Applied {
		if a.Lineage == p.Lineage && !declared[a.Key] && (unsure || held[a.Key]) {
			own.Excludes = append(own.Excludes, string(a.Key))
		}
	}
	return lacking, &own
}

// whole says whether a choice leaves nothing of the part.
func (p Part) whole(choice *Choice) bool {
	_, err := choice.Pick(p.Scroll, p.Lineage, p.Applied)
	return err != nil
}

// first returns one of some errors, that of the first leaf.
func first(leaves map[string]error) error {
	for _, leaf := range slices.Sorted(maps.Keys(leaves)) {
		if !errors.As(leaves[leaf], new(*NeedsError)) {
			return fmt.Errorf("plan %s: %w", leaf, leaves[leaf])
		}
	}
	return nil
}
