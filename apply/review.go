package apply

import (
	"errors"
	"fmt"

	"golem/internal/phrases"
	"golem/state"
)

// leavesToReview returns a Bar for each leaf that an unattended run must leave out, because a person has to read its
// plan first. Unlike the bars against repeats, Options.Again does not lift them.
func (pl *planner) leavesToReview() map[string]error {
	bars := map[string]error{}
	if !pl.Unattended {
		return bars
	}
	for _, leaf := range pl.plan.Leaves {
		for _, t := range leaf.Turns {
			if t.NeedsReview != "" {
				bars[leaf.Path] = Bar{Reason: t.NeedsReview, hint: "read that file, and then apply at a terminal, without --auto-approve", awaitsReview: true}
			}
		}
	}
	if pl.Scroll == nil || len(pl.Scroll.Undecided) == 0 || pl.Destroy {
		return bars
	}
	for c := range pl.plan.EachChange {
		if c.Op != state.Remove || bars[c.Leaf] != nil {
			continue
		}
		if data := pl.Scroll.DefaultsBehind(c.Leaf, c.Key); data != nil {
			bars[c.Leaf] = Bar{
				Reason:       fmt.Sprintf("it would remove %s, while a default stands in for %s, which could not be read", c.Key, phrases.AndList(data)),
				hint:         "mend that data block; if the removal is meant, apply at a terminal, without --auto-approve",
				awaitsReview: true,
			}
		}
	}
	return bars
}

// awaitsReview reports whether err says that a leaf, or one that it needs, was left out until a person reviews it.
func awaitsReview(err error) bool {
	bar, isBar := errors.AsType[Bar](err)
	return isBar && bar.awaitsReview
}
