package restic

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"golem/reconcilers/internal/backup/series"
)

// A Backup is the input of Client.Backup.
type Backup struct {
	Sources, Tags []string
	Exclude       []string
	ExcludeFile   string // has patterns from Literal, which may be too many for a command line
	Parent        string // "" for none; restic's own search for the parent fails if any snapshot's file is damaged
	Progress      func(bytesDone int64)
	// IsFirstPass marks a snapshot that only shortens the next one. It has none of golem's tags, so no golem lists it.
	IsFirstPass bool
}

const (
	firstPassTag = "first-pass"
	// firstPassTime keeps restic's own "latest" from choosing a first pass.
	firstPassTime = "2000-01-01 00:00:00"
)

// FirstPasses lists the snapshots that were written with IsFirstPass. Each has only its ID.
func (c *Client) FirstPasses(ctx context.Context) (list series.List, err error) {
	out, err := c.run(ctx, call{args: []string{"--no-lock", "snapshots", "--json", "--tag", firstPassTag}, isQuick: true})
	if err != nil {
		return nil, err
	}
	var all []struct{ ID string }
	if err := json.Unmarshal(out.Stdout, &all); err != nil {
		return nil, fmt.Errorf("read restic's list of snapshots: %w", err)
	}
	for _, one := range all {
		list = append(list, series.Snapshot{ID: fmt.Sprintf("%.8s", one.ID)})
	}
	return list, nil
}

// Backup writes a snapshot. It returns the snapshot's short id, and a message for each file that restic could not read.
func (c *Client) Backup(ctx context.Context, b Backup) (id string, unread []string, err error) {
	const someFilesUnread = 3
	parent := "--force"
	if b.Parent != "" {
		parent = "--parent=" + b.Parent
	}
	type event struct {
		BytesDone  int64  `json:"bytes_done"`
		SnapshotID string `json:"snapshot_id"`
	}
	sink := &jsonLines[event]{take: func(e event) {
		if e.SnapshotID != "" {
			id = fmt.Sprintf("%.8s", e.SnapshotID)
		} else if e.BytesDone > 0 {
			b.Progress(e.BytesDone)
		}
	}}
	args := []string{"backup", "--json", parent, "--exclude-file=" + b.ExcludeFile}
	if b.IsFirstPass {
		args = append(args, "--tag="+firstPassTag, "--time="+firstPassTime)
	}
	out, err := c.run(ctx, call{args: slices.Concat(args, options("tag", b.Tags), options("exclude", b.Exclude), b.Sources), sink: sink, addsData: true})
	if failed, ok := errors.AsType[*Error](err); ok && failed.Code == someFilesUnread {
		return id, slices.DeleteFunc(messagesIn(string(out.Stderr)), isHarmless), nil
	}
	return id, nil, err
}

// isHarmless reports whether a message is only restic's summary, or is about a file that its program deleted during the backup.
func isHarmless(message string) bool {
	if file, isUnexplained := strings.CutSuffix(message, ": cannot be read"); isUnexplained {
		_, err := os.Lstat(file)
		return errors.Is(err, fs.ErrNotExist)
	}
	return containsAny(message, "no such file or directory", "at least one source", "failed to read all source", "retrying after")
}

// MarkPartial replaces the tag "whole" of a snapshot, which changes its id. restic exits 0 after a failure, so the list decides.
func (c *Client) MarkPartial(ctx context.Context, s series.Snapshot) error {
	if err := c.quietly(ctx, "tag", "--tag", s.SerialTag(), "--remove", series.WholeTag, "--add", series.PartialTag); err != nil {
		return err
	}
	list, _, err := c.Snapshots(ctx)
	if slices.ContainsFunc(list, func(now series.Snapshot) bool { return now.SerialTag() == s.SerialTag() && now.IsWhole }) {
		return &Error{Lines: []string{"restic did not change its tag"}}
	}
	return err
}
