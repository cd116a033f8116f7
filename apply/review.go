package apply

import "errors"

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
	return bars
}

// awaitsReview reports whether err says that a leaf, or one that it needs, was left out until a person reviews it.
func awaitsReview(err error) bool {
	bar, isBar := errors.AsType[Bar](err)
	return isBar && bar.awaitsReview
}
