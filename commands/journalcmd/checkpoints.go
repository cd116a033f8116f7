package journalcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"golem/commands/command"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/data/history"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// A checkpointRow is a checkpoint in golem backups list.
type checkpointRow struct {
	ID       string           `json:"id"`
	At       time.Time        `json:"at"`
	Name     string           `json:"name"`
	Revision int              `json:"revision"`
	Key      scrolls.Key      `json:"key"`
	Data     []port.SizedData `json:"data"`
	Expires  bool             `json:"expires"`
	Leaf     string           `json:"leaf"`
	// DataFrom is the value of rollback --data-from. HasCode is false if that restores only the data.
	DataFrom string `json:"data_from"`
	HasCode  bool   `json:"has_code"`
}

// checkpointRows lists the checkpoints of all scrolls, oldest first.
func checkpointRows(env *command.Env, journal history.Journal) ([]checkpointRow, error) {
	all, err := history.ReadAll(journal, checkpoint.StoreOn(env.Host))
	rows := []checkpointRow{}
	for _, h := range all {
		for _, c := range h.Checkpoints {
			hasCode := h.CodeOf(c) > 0 || c.Scroll == port.UpgradeLineage // an upgrade's checkpoint names its package's version
			rows = append(rows, checkpointRow{
				c.ID, c.TakenAt.UTC().Truncate(time.Second), c.Scroll, c.Revision, c.Key, c.Data(), !c.IsDisplaced, c.Leaf, h.NameOf(c), hasCode,
			})
		}
	}
	slices.SortFunc(rows, func(a, b checkpointRow) int { return cmp.Or(len(a.ID)-len(b.ID), cmp.Compare(a.ID, b.ID)) })
	return rows, err
}

func printCheckpoints(out *plan.Printer, all []checkpointRow) error {
	var rows [][]string
	for _, c := range all {
		text := "checkpoint of " + string(c.Key) + ": " + port.DescribeData(c.Data)
		if !c.Expires {
			text += "; replaced by a rollback, never expires"
		}
		if c.DataFrom == c.ID {
			text += "; the journal lacks its run, so write --data-from " + c.ID
		}
		if !c.HasCode {
			text += "; restores only the data"
		}
		rows = append(rows, []string{c.ID, c.At.Local().Format("2006-01-02 15:04"), plan.Printable(c.Name) + "@" + strconv.Itoa(c.Revision), plan.Printable(text)})
	}
	if err := out.Table([]string{"ID", "TIME", "REVISION", "DATA"}, rows, ""); err != nil {
		return err
	}
	return out.Say("golem rollback --data-from REVISION restores a checkpoint, with its code.")
}

func findCheckpoint(env *command.Env, id string) (*checkpoint.Checkpoint, error) {
	all, err := checkpoint.StoreOn(env.Host).List()
	if err != nil {
		return nil, err
	}
	at := slices.IndexFunc(all, func(c *checkpoint.Checkpoint) bool { return c.ID == id })
	if at < 0 {
		return nil, phrases.WithHint(fmt.Sprintf("find checkpoint %s: there is none", id), backupsHint)
	}
	return all[at], nil
}

// refuseCheckpoint returns the error for a command that works only on a backup of one file.
func refuseCheckpoint(env *command.Env, id string) error {
	c, err := findCheckpoint(env, id)
	if err != nil {
		return err
	}
	return phrases.WithHint(fmt.Sprintf("%s is a checkpoint, and no single file", id), fmt.Sprintf("golem rollback --data-from %s@%s restores it", c.Scroll, c.ID))
}

func deleteCheckpoints(ctx context.Context, env *command.Env, all []*checkpoint.Checkpoint) error {
	journal, err := env.OpenJournal(ctx) // for its lock
	if err != nil {
		return err
	}
	store := checkpoint.StoreOn(env.Host)
	if store.HasPending() {
		return errors.Join(phrases.WithHint("delete a checkpoint: an interrupted run may still need it", "run golem recover first"), journal.Close())
	}
	for _, c := range all {
		err = errors.Join(err, store.Delete(c))
	}
	return errors.Join(err, journal.Close())
}
