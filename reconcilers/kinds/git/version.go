package git

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/programs"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// wantedCommit returns the commit that a checkout should have. If the remote cannot be queried yet, for example because
// this run installs git, it returns the placeholder "unknown" and the reason.
func wantedCommit(ctx context.Context, w *port.World, v view, source string) (string, *port.Unknown, error) {
	commit, err := revisionCommit(w, v)
	if commit == "" && err == nil {
		commit, err = commitOf(ctx, w, v, source)
	}
	u := &port.Unknown{Subject: "commit", Err: err}
	var said *host.CommandError
	var nobody *port.AttrError
	switch {
	case errors.Is(err, errNoGit):
		u.Err = programs.Missing("git", &port.AttrError{Summary: "No git on this host", Err: err})
	case errors.As(err, &nobody) && nobody.Attr == "user": // this run may create the user
	case errors.As(err, &said):
		err = fmt.Errorf("ask %s for its versions: %w", sourceText(v.Glyph, Checkout{Source: source}), err)
		u.Err = &port.UnavailableError{Keys: []scrolls.Key{v.Glyph.Key}, Err: err}
		u.From = func(earlier *port.Turn) bool { return mayOpenSource(w, v.Leaf, source, earlier) }
	default:
		return commit, nil, err
	}
	return unknown, u, nil
}

// accessPath matches the files that git reads to reach a server.
var accessPath = pattern.Of(`/\.ssh(/|$)|^/etc/(ssh/|ssl/|hosts$|resolv\.conf$)|gitconfig$|/\.config/git/|/\.(netrc|git-credentials)$`)

// mayOpenSource reports whether an earlier change in the plan could make an unreachable remote reachable. Any program
// could, and so could any change in the checkout's group of glyphs (leaf) or in a group that it needs. Other files only
// count if git reads them, like ssh keys, so that the plan still reports a real outage.
func mayOpenSource(w *port.World, leaf, source string, earlier *port.Turn) bool {
	if earlier.Leaf == leaf || w.LeafNeeds(leaf, earlier.Leaf) || earlier.RunsPrograms {
		return true
	}
	local := strings.TrimPrefix(source, "file://")
	touchesLocalSource := local == earlier.Resource || host.Beneath(local, earlier.Resource) || host.Beneath(earlier.Resource, local)
	return accessPath().MatchString(earlier.Resource) || touchesLocalSource
}

// revisionCommit returns the commit that a checkout had in a rollback's target revision. It returns "" in
// other runs.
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

// missingTag returns the tag to fetch if `version` has changed to a remote tag that the checkout lacks, and "" otherwise.
func missingTag(ctx context.Context, w *port.World, v view, source string) (string, error) {
	version := argumentsOf(v.Glyph.Attrs).version
	isUnchanged := v.Old != nil && argumentsOf(v.Old.Attrs).version == version
	if !v.Now.observed || isUnchanged || !headsOf(w).isTag(source, version) {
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
