package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// RetryWithoutUnavailable calls try. If that fails because something like the network is unavailable, it excludes the
// affected leaves and their dependents, and calls try again. Leaves with unreadable data blocks are excluded from the
// start. It returns the error of each excluded leaf. It fails if no leaf remains, or if try fails for another reason.
func RetryWithoutUnavailable(ctx context.Context, in Part, try func(*Choice) error) (map[string]error, error) {
	lacking, choice := in.excludeUnreadableData()
	if len(lacking) > 0 && in.selectsNothing(choice) {
		return lacking, firstLeafError(lacking)
	}
	in.Choice = choice
	err := try(in.Choice)
	for missing := new(port.UnavailableError); err != nil && errors.As(err, &missing); {
		without, whole := in.affectedLeaves(missing)
		if whole || len(without) == 0 {
			return lacking, err
		}
		choice := *cmp.Or(in.Choice, &Choice{})
		choice.Excludes = slices.Concat(choice.Excludes, slices.Sorted(maps.Keys(without)))
		in.Choice = &choice
		maps.Copy(lacking, without)
		if err = try(in.Choice); err != nil && !errors.As(err, new(*port.UnavailableError)) && ctx.Err() == nil {
			return lacking, missing
		}
	}
	return lacking, err
}

// A Part is a scroll together with its applied glyphs and the --target and --exclude selection of a run.
type Part struct {
	Scroll  *scrolls.Scroll // nil for an empty scroll
	Lineage string
	Applied []state.Applied
	Choice  *Choice // nil for everything
}

// affectedLeaves returns an error for each selected leaf that contains an unavailable key or depends on such a leaf.
// The second result is true if all selected leaves are affected, or if the selection is invalid.
func (p Part) affectedLeaves(missing *port.UnavailableError) (leaves map[string]error, whole bool) {
	picks, err := p.Choice.Pick(p.Scroll, p.Lineage, p.Applied)
	if err != nil {
		return nil, true
	}
	var run []string
	leaves = map[string]error{}
	for _, n := range listCandidates(cmp.Or(p.Scroll, &scrolls.Scroll{}), p.Lineage, p.Applied) {
		if !picks.Has(n.id) {
			continue
		}
		if run = append(run, n.leaf); slices.Contains(missing.Keys, n.key) {
			leaves[n.leaf] = missing.Err
		}
	}
	if p.Scroll != nil {
		p.addDependentLeaves(leaves, run)
	}
	whole = true
	for _, leaf := range run {
		whole = whole && leaves[leaf] != nil
	}
	return leaves, whole
}

// An Unplanned is a leaf that could not be planned.
type Unplanned struct {
	Leaf   string `json:"leaf"`
	Reason string `json:"reason"`

	err error
}

// Lack records the leaves that could not be planned, as returned by RetryWithoutUnavailable.
func (p *Plan) Lack(leaves map[string]error) {
	for _, leaf := range slices.Sorted(maps.Keys(leaves)) {
		p.Unplanned = append(p.Unplanned, Unplanned{leaf, validUTF8(p.Redact(leaves[leaf].Error())), leaves[leaf]})
	}
}

// Lacks returns the errors that made the plan incomplete, or nil if it is complete.
func (p *Plan) Lacks() error {
	var why []error
	for _, u := range p.Unplanned {
		if !errors.As(u.err, new(*NeedsError)) && !slices.ContainsFunc(why, func(known error) bool { return known.Error() == u.err.Error() }) {
			why = append(why, u.err)
		}
	}
	return errors.Join(why...)
}

func (out *Printer) writeUnplanned(b *strings.Builder, all []Unplanned) {
	var names []string
	for _, u := range all {
		names = append(names, u.Leaf)
	}
	if len(names) > 0 {
		fmt.Fprintf(b, "\n%s\n", out.Warn(out.width.WrapParagraph(Printable(fmt.Sprintf(
			"Not planned, because something that it needs is not available now: %s. The next apply tries again.", strings.Join(truncateList(names), ", "))))))
	}
}
