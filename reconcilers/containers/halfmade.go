package containers

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"
)

// removeHalfMade removes what a podman left that was killed while it created the step's container: storage under that name,
// which podman does not list as a container. It blocks the name and holds the image. Storage has no labels, so it counts as the
// step's if it is younger than the step's mark.
func (o *operation) removeHalfMade(ctx context.Context) error {
	since, ok := markedAt(cmp.Or(o.From.Make, o.To.Make))
	if !ok || o.e.name != "podman" || o.From.Make == o.To.Make || byName(o.all, o.name) != nil {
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

// isStorageSince says that it is only storage, not buildah's, and was not created before a time. Podman 5 gives a date, the older
// ones seconds.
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
