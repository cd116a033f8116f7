package restic

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"golem/reconcilers/data/series"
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

// Backup writes a snapshot. It returns the snapshot's short id, and messages on the files that restic could not read.
func (c *Client) Backup(ctx context.Context, b Backup) (id string, unread []string, err error) {
	const someFilesUnread = 3
	parent := "--force"
	if b.Parent != "" {
		parent = "--parent=" + b.Parent
	}
	args := []string{"backup", "--json", parent, "--exclude-file=" + b.ExcludeFile}
	if b.IsFirstPass {
		args = append(args, "--tag="+firstPassTag, "--time="+firstPassTime)
	}
	log := &backupLog{sources: b.Sources, progress: b.Progress}
	out, err := c.run(ctx, call{args: slices.Concat(args, options("tag", b.Tags), options("exclude", b.Exclude), b.Sources), log: log, addsData: true})
	switch {
	case err != nil && !hasCode(err, someFilesUnread):
		return log.id, nil, err
	case log.id == "":
		return "", nil, &Error{Lines: []string{"restic has ended without naming a snapshot"}}
	case err == nil:
		return log.id, log.skipped, nil
	}
	unread = slices.DeleteFunc(messagesIn(string(out.Stderr)), isRemark)
	if len(unread) == 0 && !log.hasVanishedFiles {
		unread = []string{"restic could not read a file, and does not say which"}
	}
	return log.id, append(log.skipped, unread...), nil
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
