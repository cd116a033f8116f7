package database

import (
	"context"
	"encoding/json"
	"slices"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// A kinship expresses how certain it is that two glyphs with different ports refer to the same server.
type kinship int

const (
	otherServer kinship = iota
	// maybeSameServer means that the new port does not answer yet, as in the run that changes the port. golem assumes the
	// same server, because that drops nothing.
	maybeSameServer
	sameServer
)

// Locate finds each glyph's name in the journal. Changing a glyph's port changes its key, but if both ports lead to the
// same server, it is still the same database or user, and keeps that name.
func (r reconciler[S]) Locate(
	ctx context.Context, w *port.World, glyphs []*scrolls.Glyph, gone []port.Gone,
) (map[*scrolls.Glyph]port.Spot, []port.Mistake, error) {
	spots, mistakes, err := r.Reconciler.Locate(ctx, w, glyphs, gone)
	if err != nil {
		return nil, nil, err
	}
	taken := map[string]bool{}
	var fresh []*scrolls.Glyph
	for _, g := range glyphs {
		known := w.ResourceOf(g.Key)
		if known == "" {
			fresh = append(fresh, g)
			continue
		}
		spots[g], taken[known] = port.Spot{Resource: known}, true
		if g.Kind == databaseKind {
			if err := reportNameTaken(ctx, w, g, known); err != nil {
				return nil, nil, err
			}
		}
	}
	for _, wanted := range []kinship{sameServer, maybeSameServer} {
		fresh = slices.DeleteFunc(fresh, func(g *scrolls.Glyph) bool {
			i := slices.IndexFunc(gone, func(was port.Gone) bool {
				return !taken[was.Resource] && r.kinshipOf(ctx, w, g, was) == wanted
			})
			if i >= 0 {
				spots[g], taken[gone[i].Resource] = port.Spot{Resource: gone[i].Resource}, true
			}
			return i >= 0
		})
	}
	for _, g := range fresh {
		for taken[spots[g].Resource] { // a glyph that moved to another port may still use this journal name
			spots[g] = port.Spot{Resource: spots[g].Resource + "'"}
		}
	}
	return spots, mistakes, nil
}

// kinshipOf compares the servers of a new glyph and a removed glyph. It connects only if the two differ in nothing but the
// port. It treats an unreadable server as down; planning the glyph reports the error later.
func (r reconciler[S]) kinshipOf(ctx context.Context, w *port.World, g *scrolls.Glyph, was port.Gone) kinship {
	var left place
	if was.Record == nil || json.Unmarshal(was.Record.After, &left) != nil {
		return otherServer
	}
	at := r.addressOf(g.Attrs)
	switch {
	case slices.Contains(left.At.spellings(), at):
		return sameServer
	case left.At.withoutPort() != at.withoutPort() || !w.Host.Booted:
		return otherServer
	}
	next, _ := connect(ctx, w, at, 0)
	switch {
	case next == nil:
		return maybeSameServer
	case next.DataDir == left.DataDir:
		return sameServer
	}
	old, _ := connect(ctx, w, r.addressOf(was.Glyph.Attrs), left.At.Port)
	if old == nil {
		old, _ = connect(ctx, w, at.withoutPort(), 0) // the host's only server
	}
	if old != nil && old.DataDir == next.DataDir {
		return sameServer
	}
	return otherServer
}
