package container

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"
)

// removeHalfMade removes the storage that podman leaves if it is killed during "create". podman does not list that
// storage as a container, yet it blocks the name and pins the image. Storage has no labels, so golem recognizes its own
// by the name, and by a creation time that is not before the timestamp in the planned LabelMake.
func (o *operation) removeHalfMade(ctx context.Context) error {
	since, ok := markedAt(cmp.Or(o.From.Make, o.To.Make))
	mayBeHalfMade := o.e.name == "podman" && o.From.Make != o.To.Make && byName(o.all, o.name) == nil
	if !ok || !mayBeHalfMade {
		return nil
	}
	all, err := o.e.askList(ctx, "--external")
	if err != nil {
		return fmt.Errorf("look for half-made containers: %w", err)
	}
	for _, l := range all {
		if l.name() == o.name && l.isStorageSince(since) {
			return o.e.do(ctx, "remove the half-made container "+o.name, "rm", "--force", l.ID)
		}
	}
	return nil
}

// isStorageSince reports whether the entry is bare storage (not a buildah container) created at or after since.
// Podman 5 prints the creation time as a date, and older versions as Unix seconds.
func (l listed) isStorageSince(since time.Time) bool {
	var command []string
	if json.Unmarshal(l.Command, &command) != nil || len(command) != 1 || command[0] != "storage" {
		return false
	}
	var seconds int64
	if json.Unmarshal(l.Created, &seconds) == nil {
		return seconds >= since.Unix()
	}
	var date time.Time
	return json.Unmarshal(l.Created, &date) == nil && !date.Before(since)
}
