package git

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/scrolls/pattern"
)

// wantedCommit returns the commit that a checkout is to have. If the source cannot be asked yet, it returns unknown, and why.
func wantedCommit(ctx context.Context, w *port.World, v view, source string) (string, *port.Unknown, error) {
	commit, err := revisionCommit(w, v)
	if commit == "" && err == nil {
		commit, err = commitOf(ctx, w, v, source)
	}
	u := &port.Unknown{Subject: "commit", Err: err}
	var said *host.CommandError
	var nobody *port.AttrError
	switch {
	case errors.Is(err, errNoGit): // a package of this run may bring it
		u.Err = &port.AttrError{Summary: "No git on this host", Err: err}
	case errors.As(err, &nobody) && nobody.Attr == "user": // a user of this run
	case errors.As(err, &said):
		u.Err = &port.UnavailableError{Keys: []scrolls.Key{v.Glyph.Key}, Err: fmt.Errorf("ask %s for its versions: %w", sourceText(v.Glyph, Checkout{Source: source}), err)}
		u.From = func(earlier *port.Turn) bool { return mayOpenSource(w, v.Leaf, source, earlier) }
	default:
		return commit, nil, err
	}
	return unknown, u, nil
}

// accessPath matches the files that git reads to reach a server.
var accessPath = pattern.Of(`/\.ssh(/|$)|^/etc/(ssh/|ssl/|hosts$|resolv\.conf$)|gitconfig$|/\.config/git/|/\.(netrc|git-credentials)$`)

// mayOpenSource reports whether an earlier turn may let git read a source. A file of an unrelated leaf counts only if git is known
// to read it: a server that is away should stop the plan of its leaf.
func mayOpenSource(w *port.World, leaf, source string, earlier *port.Turn) bool {
	if earlier.Leaf == leaf || w.LeafNeeds(leaf, earlier.Leaf) || earlier.RunsPrograms {
		return true
	}
	local := strings.TrimPrefix(source, "file://")
	return accessPath().MatchString(earlier.Resource) || local == earlier.Resource || host.Beneath(local, earlier.Resource) || host.Beneath(earlier.Resource, local)
}

// revisionCommit returns the commit that a checkout had in the revision of a rollback (ADR 0059); "" for any other run.
func revisionCommit(w *port.World, v view) (string, error) {
	if !w.RollsBack {
		return "", nil
	}
	record := v.Record
	if steps := w.StepsSince(Kind.Sort, v.Resource); len(steps) > 0 {
		record = steps[0].Before
	} else if v.Now.is() && Kind.Same(v.OnlyLayer(), v.Glyph) {
		return v.Now.Commit, nil // golem has not moved it since
	}
	if record == nil || len(record.Layers) == 0 || !Kind.SameContent(record.Layers[0].Glyph, v.Glyph) {
		return "", nil
	}
	var had Checkout
	if err := json.Unmarshal(record.After, &had); err != nil {
		return "", host.Wrap(err, "read the record of", v.Resource)
	}
	if sameCommit(v.Now.Commit, had.Commit) {
		return v.Now.Commit, nil
	}
	return had.Commit, nil
}

// missingTag returns a new version if it is a tag of the source that the checkout lacks; "" otherwise.
func missingTag(ctx context.Context, w *port.World, v view, source string) (string, error) {
	version := port.Str(v.Glyph.Attrs, "version")
	if !v.Now.observed || v.Old != nil && port.Str(v.Old.Attrs, "version") == version || !headsOf(w).isTag(source, version) {
		return "", nil
	}
	r, err := ownerOf(ctx, w, v.Resource)
	if err != nil {
		return "", err
	}
	tag := strings.TrimPrefix(version, tagPrefix)
	if commit, err := r.commit(ctx, tagPrefix+tag); err != nil || commit != "" {
		return "", err
	}
	return tag, nil
}
