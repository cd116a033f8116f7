package claims

import (
	"context"
	"iter"
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// AddRecord adds the claims of all glyphs on one resource of the journal to a set.
func AddRecord(ctx context.Context, s Set, h *host.Host, r *state.Record) error {
	for _, l := range r.Layers {
		if l.Glyph == nil {
			continue
		}
		s.Add(r.Resource, OfGlyph(l.Glyph))
		rule := port.TraitsOf(l.Glyph.Kind).Claims
		if rule.Writes != nil {
			for _, file := range rule.Writes(l.Glyph) {
				s.Add(file, Whole)
			}
		}
		if rule.Files == nil {
			continue
		}
		more, err := rule.Files(ctx, h, r, l)
		if err != nil {
			return err
		}
		for file, c := range more {
			s.Add(file, c)
		}
	}
	return nil
}

// Beneath returns the claims of the applied glyphs on the paths beneath a directory. It includes the parent directories
// that golem has created there.
func Beneath(ctx context.Context, w *port.World, dir string) (Set, error) {
	all := Set{}
	for _, r := range w.Records {
		overlaps := r.Resource == dir || host.Beneath(r.Resource, dir) || host.Beneath(dir, r.Resource)
		if path.IsAbs(r.Resource) && !overlaps {
			continue
		}
		if err := AddRecord(ctx, all, w.Host, r); err != nil {
			return nil, err
		}
	}
	inside := Set{}
	for file, c := range all {
		if host.Beneath(file, dir) {
			inside.Add(file, c)
		}
	}
	for _, entry := range w.Ledger {
		if entry.Sort == port.PathSort && host.Beneath(entry.Resource, dir) {
			parent, _ := w.MadeDir(entry.Resource)
			inside.Add(entry.Resource, Claim{Exists: parent.Made})
		}
	}
	return inside, nil
}

// Each yields the applied glyphs that declare or unpack one path, with their claims. It runs no program, and so leaves out
// checkouts, and the files that a kind writes beside its resource.
func Each(w *port.World, file string) iter.Seq2[scrolls.Key, Claim] {
	return func(yield func(scrolls.Key, Claim) bool) {
		if r := w.Record(port.PathSort, file); r != nil {
			for _, l := range r.Layers {
				if !yield(l.Key, OfGlyph(l.Glyph)) {
					return
				}
			}
		}
		for _, h := range w.HoldersOf(file) {
			if !yield(h.Layer.Key, OfUnpacked(h.Entry.Type)) {
				return
			}
		}
	}
}

// At merges the claims of Each.
func At(w *port.World, file string) (all Claim) {
	for _, c := range Each(w, file) {
		all = all.With(c)
	}
	return all
}

// IsCodeAfterRun reports whether Claim.IsCode holds for a glyph that declares a path after the run.
func IsCodeAfterRun(w *port.World, file string) bool {
	return slices.ContainsFunc(w.Claims(file), func(key scrolls.Key) bool { return OfGlyph(w.InForce(key)).IsCode() })
}

// OfUnpacked returns the claim on a path of a tree that golem writes. Others may add files to its directories.
func OfUnpacked(typ host.Type) Claim { return Claim{Exists: true, Content: typ != host.Dir} }
