package dnf

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/port"
)

// tellResult adds a finished transaction's packages, streams, keys and moved files to the report.
func (tx *transaction) tellResult(ctx context.Context, w *port.World, outs []*port.Turn) error {
	out := outs[0]
	if did := tx.deeds(outs); len(did) > 0 {
		out.Notes = append(out.Notes, "dnf "+strings.Join(did, "; ")+".")
	}
	for _, k := range tx.Imports {
		v, err := look(ctx, w)
		if err != nil {
			return err
		}
		if v.installed.keys[k.ID] { // dnf may not have needed it
			out.Notes = append(out.Notes, "golem imported "+keyText(k)+".")
		}
	}
	for _, s := range tx.surveys {
		moves, err := s.moves()
		if err != nil {
			return err
		}
		warn(out, moves)
	}
	return nil
}

// deeds returns clauses like "installed shop 1.0". It only counts the dependencies that come or go.
func (tx *transaction) deeds(outs []*port.Turn) (all []string) {
	named, counted := map[string][]string{}, map[string]int{}
	for _, c := range tx.Changes {
		from := c.From.Packages
		hasTurn := slices.ContainsFunc(outs, func(out *port.Turn) bool { return turnOf(out).name == c.Name })
		verb, version := "changed", versionsText(from, c.To)
		switch {
		case !c.movesFiles():
			continue
		case len(c.To) == 0:
			verb, version = "removed", from.text()
		case c.restores != nil:
			verb, version = "restored", c.To.text()
		case len(from) == 0:
			verb, version = "installed", c.To.text()
		}
		if hasTurn || verb == "changed" || verb == "restored" {
			named[verb] = append(named[verb], c.Name+" "+version)
		} else {
			counted[verb]++
		}
	}
	for _, verb := range []string{"installed", "changed", "restored", "removed"} {
		if counted[verb] > 0 {
			named[verb] = append(named[verb], phrases.Counted(counted[verb], "other package"))
		}
		if len(named[verb]) > 0 {
			all = append(all, verb+" "+phrases.AndList(named[verb]))
		}
	}
	if len(tx.Enables) > 0 {
		all = append(all, "enabled the module stream "+phrases.AndList(streamNames(tx.Enables)))
	}
	return all
}

// moves returns a warning for each edited configuration file that rpm has moved aside.
func (s *survey) moves() (warnings []string, _ error) {
	for _, f := range s.sorted() {
		if f.role != config || !f.isEdited() || s.restores != nil || len(s.To) == 0 {
			continue
		}
		for _, place := range []string{f.Path, f.Path + savedSuffix, f.Path + origSuffix} {
			now, err := s.w.Host.Observe(s.w.Dirs, place, 0)
			if err != nil {
				return nil, err
			}
			if !now.SameContent(f.Node) {
				continue
			}
			if place != f.Path {
				warnings = append(warnings, fmt.Sprintf("rpm has moved your %s to %s. To keep it in place, declare it as a file.", f.Path, place))
			}
			break
		}
	}
	return warnings, nil
}
