package restic

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"golem/reconcilers/data/series"
	"golem/reconcilers/host"
)

func (c *Client) quietly(ctx context.Context, args ...string) error {
	_, err := c.run(ctx, call{args: append([]string{"--quiet"}, args...)})
	return err
}

// strictly runs restic with --quiet. It fails if the standard error contains the text failure, even if restic exits 0.
func (c *Client) strictly(ctx context.Context, failure string, args ...string) error {
	out, err := c.run(ctx, call{args: append([]string{"--quiet"}, args...)})
	if err == nil && containsAny(string(out.Stderr), failure) {
		return &Error{Lines: messagesIn(string(out.Stderr))}
	}
	return err
}

// Init creates the repository.
func (c *Client) Init(ctx context.Context) error { return c.quietly(ctx, "init") }

// Snapshots lists golem's snapshots, and reports whether restic skipped a damaged one.
// Reading takes no lock, since a dead host may have left one.
func (c *Client) Snapshots(ctx context.Context) (list series.List, hasDamaged bool, err error) {
	out, err := c.run(ctx, call{args: []string{"--no-lock", "snapshots", "--json"}, isQuick: true})
	if err != nil {
		return nil, false, err
	}
	// restic also exits 0 if it cannot list the snapshots, or cannot reach one of them.
	unread := &Error{Lines: slices.DeleteFunc(messagesIn(string(out.Stderr)), func(line string) bool { return !containsAny(line, "ignoring", "could not load") })}
	if says(unread, "could not load snapshots") || IsUnreachable(unread) {
		return nil, false, unread
	}
	var all []struct {
		ID       string
		Time     time.Time
		Hostname string
		Original string
		Tags     []string
	}
	if err := json.Unmarshal(out.Stdout, &all); err != nil {
		return nil, false, fmt.Errorf("read restic's list of snapshots: %w", err)
	}
	for _, one := range all {
		if s, ok := series.FromTags(one.Tags); ok {
			s.ID, s.Time, s.Host, s.IsRewritten = fmt.Sprintf("%.8s", one.ID), one.Time, one.Hostname, one.Original != ""
			list = append(list, s)
		}
	}
	return series.Sorted(list), len(unread.Lines) > 0, nil
}

// Check verifies the repository, and reads a part of its data, like "3/7".
func (c *Client) Check(ctx context.Context, part string) error {
	return c.quietly(ctx, "check", "--read-data-subset", part)
}

// Forget deletes snapshots, but not yet their data. restic 0.18 exits 0 after a failed deletion, so its messages decide.
func (c *Client) Forget(ctx context.Context, list series.List) error {
	args := []string{"forget"}
	for _, s := range list {
		args = append(args, s.ID)
	}
	return c.strictly(ctx, "unable to remove", args...)
}

// Prune deletes the data that no snapshot uses. If the repository is full, it first deletes whole packs, which needs no room.
// restic 0.11 lacks --max-repack-size, and so gets only the plain prune.
func (c *Client) Prune(ctx context.Context, isFull bool) error {
	if err := c.removeUnfinishedPacks(ctx); err != nil {
		return err
	}
	v, err := c.version(ctx)
	if err != nil {
		return err
	}
	if isFull && v.atLeast(0, 12) {
		if err := c.quietly(ctx, "prune", "--max-repack-size", "0"); err != nil {
			return err
		}
	}
	return c.quietly(ctx, "prune")
}

// Restore writes the files that match the patterns below target, with their whole paths and their owners' old numbers.
// restic 0.11 reports no error for a damaged file, and exits 0 even if --verify finds the damage.
func (c *Client) Restore(ctx context.Context, id, target string, include []string) error {
	args := slices.Concat([]string{"--no-lock", "restore", id, "--target", target}, options("include", include))
	v, err := c.version(ctx)
	if err != nil {
		return err
	}
	if !v.atLeast(0, 14) {
		args = append(args, "--verify")
	}
	if v.atLeast(0, 15) {
		args = append(args, "--sparse")
	}
	return c.strictly(ctx, "ignoring error for ", args...)
}

// Count adds up the files that a snapshot has at or below some paths. It also returns the time of the last change there.
func (c *Client) Count(ctx context.Context, id string, paths []string) (total series.Count, changed time.Time, err error) {
	type node struct {
		Path, Type string
		Size       int64
		Mtime      time.Time
	}
	sink := &jsonLines[node]{take: func(n node) {
		isInside := slices.ContainsFunc(paths, func(p string) bool { return n.Path == p || host.Beneath(n.Path, p) })
		if isInside && n.Mtime.After(changed) {
			changed = n.Mtime
		}
		if isInside && n.Type != "dir" && n.Type != "socket" {
			total.Files, total.Bytes = total.Files+1, total.Bytes+n.Size
		}
	}}
	_, err = c.run(ctx, call{args: append([]string{"--no-lock", "ls", "--json", "--recursive", id}, paths...), sink: sink})
	return total, changed, err
}

func options(name string, values []string) (args []string) {
	for _, value := range values {
		args = append(args, "--"+name+"="+value)
	}
	return args
}

// jsonLines is an io.Writer that decodes each line. It skips the lines of plain text that restic mixes in.
type jsonLines[T any] struct {
	take  func(T)
	lines lineBuffer
}

func (w *jsonLines[T]) Write(p []byte) (int, error) {
	w.lines.split(p, func(line []byte) {
		var value T
		if json.Unmarshal(line, &value) == nil {
			w.take(value)
		}
	})
	return len(p), nil
}

// A lineBuffer has the unfinished line of an output.
type lineBuffer struct{ rest []byte }

// split adds some output, and calls use with each line that is now complete.
func (b *lineBuffer) split(p []byte, use func(line []byte)) {
	lines := bytes.Split(append(b.rest, p...), []byte("\n"))
	for _, line := range lines[:len(lines)-1] {
		use(line)
	}
	b.rest = lines[len(lines)-1]
}
