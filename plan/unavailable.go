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

// RetryWithoutUnavailable calls try. If that fails because something like the network is unavailable, or with refusals, it
// excludes the affected leaves and their dependents, and calls try again. Leaves with unreadable data blocks are excluded from the
// start. It returns the error of each excluded leaf. It fails if no leaf remains, or if try fails for another reason.
func RetryWithoutUnavailable(ctx context.Context, in Part, try func(*Choice) error) (map[string]error, error) {
	lacking, choice := in.excludeUnreadableData()
	if len(lacking) > 0 && in.selectsNothing(choice) {
		return lacking, firstLeafError(lacking)
	}
	in.Choice = choice
	attempt := func() error {
		if err := in.refuseNewExposures(); err != nil {
			return err
		}
		return try(in.Choice)
	}
	err := attempt()
	for byKey := errorsOfGlyphs(err); byKey != nil; byKey = errorsOfGlyphs(err) {
		without, whole := in.affectedLeaves(byKey)
		if whole || len(without) == 0 {
			return lacking, err
		}
		choice := *cmp.Or(in.Choice, &Choice{})
		choice.Excludes = slices.Concat(choice.Excludes, slices.Sorted(maps.Keys(without)))
		in.Choice = &choice
		maps.Copy(lacking, without)
		first := err
		if err = attempt(); err != nil && errorsOfGlyphs(err) == nil && ctx.Err() == nil {
			return lacking, first
		}
	}
	return lacking, err
}

// errorsOfGlyphs returns the errors in err by their glyphs, if those stop only the glyphs' leaves. Otherwise it returns nil.
func errorsOfGlyphs(err error) map[scrolls.Key][]error {
	byKey := map[scrolls.Key][]error{}
	if missing, ok := errors.AsType[*port.UnavailableError](err); ok {
		for _, key := range missing.Keys {
			byKey[key] = []error{missing.Err}
		}
		return byKey
	}
	for _, r := range refusalsIn(err) {
		byKey[r.Key] = append(byKey[r.Key], r)
	}
	if len(byKey) == 0 {
		return nil
	}
	return byKey
}

// A Part is a scroll together with its applied glyphs and the --target and --exclude selection of a run.
type Part struct {
	Scroll  *scrolls.Scroll // nil for an empty scroll
	Lineage string
	Applied []state.Applied
	Choice  *Choice // nil for everything
}

// affectedLeaves returns an error for each selected leaf that contains a key of byKey or depends on such a leaf.
// The second result is true if all selected leaves are affected, or if the selection is invalid.
func (p Part) affectedLeaves(byKey map[scrolls.Key][]error) (leaves map[string]error, whole bool) {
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
		run = append(run, n.leaf)
		for _, err := range byKey[n.key] {
			if earlier := leaves[n.leaf]; earlier == nil {
				leaves[n.leaf] = err
			} else if !errors.Is(earlier, err) {
				leaves[n.leaf] = errors.Join(earlier, err)
			}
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
	// Refused is set if the leaf waits for an edit of the scroll, and Hint has that edit.
	Refused bool   `json:"refused,omitempty"`
	Hint    string `json:"hint,omitempty"`

	err error
}

// Lack records the leaves that could not be planned, as returned by RetryWithoutUnavailable.
func (p *Plan) Lack(leaves map[string]error) {
	for _, leaf := range slices.Sorted(maps.Keys(leaves)) {
		u := Unplanned{Leaf: leaf, Reason: validUTF8(p.Redact(leaves[leaf].Error())), err: leaves[leaf]}
		if first, ok := errors.AsType[*Refusal](u.err); ok {
			u.Refused, u.Hint = true, first.Hint()
		}
		p.Unplanned = append(p.Unplanned, u)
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
	var refused, waiting, names []string
	for _, u := range all {
		switch {
		case u.Refused:
			refused = append(refused, u.Leaf)
		case errors.As(u.err, new(*NeedsError)):
			waiting = append(waiting, u.Leaf)
		default:
			names = append(names, u.Leaf)
		}
	}
	if len(names) > 0 || len(refused) == 0 {
		names, waiting = append(names, waiting...), nil
		slices.Sort(names)
	}
	if len(refused) > 0 {
		text := "Refused, and left as it is: " + strings.Join(truncateList(refused), ", ") + "."
		if len(waiting) > 0 {
			text += " These wait for it: " + strings.Join(truncateList(waiting), ", ") + "."
		}
		fmt.Fprintf(b, "\n%s\n", out.Warn(out.width.WrapParagraph(Printable(text))))
	}
	if len(names) > 0 {
		fmt.Fprintf(b, "\n%s\n", out.Warn(out.width.WrapParagraph(Printable(fmt.Sprintf(
			"Not planned, because something that it needs is not available now: %s. The next apply tries again.", strings.Join(truncateList(names), ", "))))))
	}
}
