package mount

import (
	"cmp"
	"strconv"
	"strings"

	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// swapOptions returns the priority and the discard option of a glyph, which may be nil; "" for none.
func swapOptions(g *scrolls.Glyph) (priority, discard string) {
	if g == nil {
		return "", ""
	}
	const highest = 32767
	for option := range strings.SplitSeq(swapArgumentsOf(g.Attrs).options, ",") {
		name, value, _ := strings.Cut(option, "=")
		if n, err := strconv.Atoi(value); name == "pri" && err == nil && n >= 0 {
			priority = strconv.Itoa(min(n, highest))
		} else if name == "discard" {
			discard = option
		}
	}
	return priority, discard
}

// wantSwapOptions sets the declared priority in the target. Only swapon sets a priority, so active swap needs a swapoff first.
func wantSwapOptions(v single.View[Swap], t *single.Target[Swap]) {
	priority, discard := swapOptions(v.Glyph)
	oldPriority, oldDiscard := swapOptions(v.Old)
	layer := v.OnlyLayer()
	isUntouched := layer != nil && !layer.Changed
	if isUntouched && v.Found.Used && v.Left.Priority == "" {
		v.Found.Priority = v.Now.Priority // an older golem did not record it
		t.Found = &v.Found
	}
	if priority != "" {
		t.To.Priority = priority
	} else if oldPriority != "" {
		t.To.Priority = v.Found.Priority
	}
	switch {
	case !v.Now.Used:
	case t.To.Priority != v.Now.Priority:
		t.Reason = priorityChange(v.Now, t.To)
	case v.Old != nil && discard != oldDiscard:
		t.Warnings = []port.Warning{{Argument: "options", Message: "The swap space stays in use, so its discard option counts only from the next boot."}}
	}
}

// restorePriority plans the undo for swap space that was in use before golem: it stays active, with its old priority.
func restorePriority(v single.View[Swap]) single.Target[Swap] {
	t := single.Target[Swap]{To: v.Found, Effect: port.EffectRestore, Reason: "it was in use before golem", Touches: []string{v.Resource}}
	if priority, _ := swapOptions(v.Glyph); priority == "" || v.Left.Priority == "" {
		t.To.Priority = v.Now.Priority // golem has not set it
	}
	if t.To.Priority != v.Now.Priority {
		t.Reason = priorityChange(v.Now, t.To)
	}
	return t
}

func priorityChange(from, to Swap) string {
	return "priority " + cmp.Or(from.Priority, "automatic") + " → " + cmp.Or(to.Priority, "automatic") + "; taken out of use for a moment"
}

// swapon returns the swapon command line for the target state of a change.
func swapon(c single.Change[Swap]) []string {
	var options []string
	if c.To.Priority != "" {
		options = append(options, "pri="+c.To.Priority)
	}
	g := c.Glyph
	if c.Reverse {
		g, _ = c.Parts()
		if !c.Undo {
			g = nil
		}
	}
	if _, discard := swapOptions(g); discard != "" {
		options = append(options, discard)
	}
	if len(options) == 0 {
		return []string{"swapon", c.Resource}
	}
	return []string{"swapon", "-o", strings.Join(options, ","), c.Resource}
}
