package git

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

const (
	maxSubjects = 5
	// listTime limits the time to fetch and read the commits of one checkout.
	listTime = 5 * time.Second
)

// commitRange describes a checkout's move to the commit of the target state. It returns nil if the commit stays, or is
// not known yet. A plan does not need the list of commits, so a failure only sets the result's Error.
func commitRange(ctx context.Context, w *port.World, v view, to Checkout) *state.CommitRange {
	if !to.is() || to.Commit == unknown || to.Commit == v.Now.Commit {
		return nil
	}
	ids := state.CommitRange{Path: v.Resource, From: v.Now.Commit, To: to.Commit}
	if !v.Now.observed || w.Host.SkipsCommits {
		return &ids
	}
	// An apply plans each checkout again, and must not wait for a slow source again.
	return host.Remember(&w.Host.Cache, "git commits "+ids.From+ids.To+ids.Path, func() *state.CommitRange {
		listed, err := listCommits(ctx, w, ids, to.Source)
		if err != nil {
			ids.Error = w.Host.Secrets.RedactMessage(err.Error(), v.Glyph.Key)
			return &ids
		}
		return &listed
	})
}

// listCommits fills in a range's lists. git writes all fetched objects to a temporary directory, and no refs, so the
// checkout stays as it is.
func listCommits(ctx context.Context, w *port.World, c state.CommitRange, source string) (_ state.CommitRange, err error) {
	ctx, cancel := context.WithTimeout(ctx, listTime)
	defer cancel()
	r, err := ownerOf(ctx, w, c.Path)
	if err != nil {
		return c, err
	}
	objects, err := os.MkdirTemp("", "golem-commits-") // the checkout's owner cannot enter Host.Scratch
	if err != nil {
		return c, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(objects)) }()
	if r.as != nil {
		if err := os.Chown(objects, r.as.UID, r.as.GID); err != nil {
			return c, err
		}
	}
	r.env = slices.Concat(r.env, []string{"GIT_OBJECT_DIRECTORY=" + objects, "GIT_ALTERNATE_OBJECT_DIRECTORIES=" + strconv.Quote(r.commonDir+"/objects")})
	if err := r.fetchObjects(ctx, source, c.To); err != nil {
		if ctx.Err() != nil {
			err = fmt.Errorf("it takes more than %s", listTime)
		}
		return c, fmt.Errorf("fetch commit %s: %w", short(c.To), err)
	}
	if c.Added, err = r.commitsIn(ctx, c.From+".."+c.To); err == nil {
		c.Removed, err = r.commitsIn(ctx, c.To+".."+c.From)
	}
	return c, err
}

// fetchObjects gets a commit that the checkout lacks, and writes only to git's object directory.
func (r runner) fetchObjects(ctx context.Context, source, id string) error {
	if commit, err := r.commit(ctx, id); err != nil || commit != "" {
		return err
	}
	r, err := r.online(ctx, source)
	if err != nil {
		return err
	}
	if isShort(id) { // a source takes only whole ids, so look in its default branch
		id = "HEAD"
	}
	// Unpacking would update the times of the objects that the checkout already has.
	r = r.with("fetch.unpackLimit=1", "fetch.writeCommitGraph=false")
	args := []string{"fetch", "--quiet", "--no-tags", "--no-prune", "--no-recurse-submodules", "--no-write-fetch-head", "--no-auto-gc"}
	_, err = r.ask(ctx, slices.Concat(args, r.sourceArgs(source), []string{id})...)
	return err
}

// commitsIn lists the commits of a range like "a..b".
func (r runner) commitsIn(ctx context.Context, revisions string) (list state.CommitList, err error) {
	count, err := r.ask(ctx, "rev-list", "--count", revisions, "--")
	if err == nil {
		list.Count, err = strconv.Atoi(count)
	}
	if err != nil || list.Count == 0 {
		return list, err
	}
	lines, err := r.list(ctx, "log", "-z", "--encoding=UTF-8", "--format=%H %s", "--max-count="+strconv.Itoa(maxSubjects), revisions, "--")
	for _, line := range lines {
		id, subject, _ := strings.Cut(line, " ")
		subject = r.w.Host.Secrets.Redact(subject) // before the cut, which could split a secret
		list.Newest = append(list.Newest, state.Commit{ID: id, Subject: host.ShortenLine(strings.ToValidUTF8(subject, "\uFFFD"))})
	}
	return list, err
}
