package display

import (
	"cmp"
	"fmt"
	"strings"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/port"
)

// eventText formats an event as a log line. It returns "" for events that are not worth logging.
func eventText(ev apply.Event) string {
	text := ""
	switch ev.Type {
	case "leaf_started":
		text = "started"
		if ev.Glyphs > 0 {
			text += ", " + plan.Count(ev.Glyphs, "glyph", "glyphs") + " to apply"
		}
	case "enacting":
		text = ev.Description
	case "enacted":
		if ev.Did == "" {
			return "" // another glyph replaced this one, and has its own event
		}
		text = ev.Did.Done() + " " + ev.Key
	case "triggered":
		text = cmp.Or(triggerPastTense[ev.Message], ev.Message) + " " + ev.Key
		if ev.Description != "" {
			text = "finished: " + ev.Description
		}
	case "checking":
		text = "checking that " + cmp.Or(ev.Description, ev.Message)
	case "retrying":
		text = fmt.Sprintf("attempt %d failed, trying again in %s: %s", ev.Attempt, plan.Seconds(ev.Delay), failureReason(ev))
		if ev.Repeats {
			text = fmt.Sprintf("attempt %d failed like the first, trying again in %s", ev.Attempt, plan.Seconds(ev.Delay))
		}
	case "alive":
		text = cmp.Or(ev.Description, apply.About(ev.Key, ev.Message))
		if ev.Elapsed > 0 {
			text = fmt.Sprintf("still running after %s: %s", plan.Seconds(ev.Elapsed), text)
		}
	case "undone":
		text = "undone " + ev.Message
	case "armed":
		text = ev.Message
	case "failed":
		switch ev.Cause {
		case apply.WasInterrupted:
			text = "interrupted"
		case apply.ErrNotKept.Error():
			text = ev.Cause
		default:
			text = "failed: " + failureReason(ev)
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

// failureReason joins the log line that explains a failure (ev.Why), if any, with golem's own error.
func failureReason(ev apply.Event) string {
	return port.JoinReasons(ev.Description, ev.Why, apply.About(ev.Key, ev.Cause))
}

var triggerPastTense = map[string]string{"reload": "reloaded", "restart": "restarted"}
