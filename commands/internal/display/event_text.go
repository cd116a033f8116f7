package display

import (
	"cmp"
	"fmt"
	"strings"

	"golem/apply"
	"golem/plan"
)

// eventText tells an event in one line, for a log; "" if it tells a person nothing new.
func eventText(ev apply.Event) string {
	text := ""
	switch ev.Type {
	case "leaf_started":
		text = "started"
		if ev.Glyphs > 0 {
			text += ", " + plan.Count(ev.Glyphs, "glyph", "glyphs") + " to apply"
		}
	case "enacted":
		if ev.Did == "" {
			return "" // another glyph took its place, and is told
		}
		text = ev.Did.Done() + " " + ev.Key
	case "triggered":
		text = cmp.Or(past[ev.Message], ev.Message) + " " + ev.Key
	case "checking":
		text = "checking that " + ev.Message
	case "retrying":
		text = fmt.Sprintf("attempt %d failed, trying again in %s: %s", ev.Attempt, plan.Seconds(ev.Delay), why(ev))
		if ev.Early {
			text = "checking again, now that the units have started"
		}
	case "alive":
		text = apply.About(ev.Key, ev.Message)
		if ev.Elapsed > 0 {
			text = fmt.Sprintf("still running after %s: %s", plan.Seconds(ev.Elapsed), text)
		}
	case "armed":
		text = ev.Message
	case "failed":
		switch ev.Cause {
		case apply.WasInterrupted:
			text = "interrupted"
		case apply.ErrNotKept.Error():
			text = ev.Cause
		default:
			text = "failed: " + why(ev)
		}
	case "leaf_ended":
		text = plan.Ended(plan.ShownOutcome(ev.Outcome, ev.UndoComplete))
		if ev.Message != "" {
			text += ": " + ev.Message
		}
	}
	if text != "" && ev.Leaf != "" {
		text = plan.LeafName(ev.Leaf) + ": " + text
	}
	first, _, _ := strings.Cut(text, "\n")
	return plan.Printable(first)
}

// why tells why something failed: first what a log says about it, then what golem was doing.
func why(ev apply.Event) string {
	return strings.TrimPrefix(ev.Why+"; "+apply.About(ev.Key, ev.Cause), "; ")
}

// past has what triggers are called once they are done.
var past = map[string]string{"reload": "reloaded", "restart": "restarted"}
