package container

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// statusRemoving is the status of a container whose removal was interrupted. It cannot be started, only removed.
const statusRemoving = "removing"

// lacksStorage reports whether "podman inspect" failed because a container's storage is already removed.
// podman then prints nothing about the other containers in the same call either.
func lacksStorage(err error) bool {
	return isRefusal(err) && strings.Contains(err.Error(), "container not known")
}

// inspectEach inspects containers one by one. For a container without storage, it falls back to the output of ps.
func (e engine) inspectEach(ctx context.Context, which []string) ([]*container, error) {
	list, err := e.askList(ctx)
	if err != nil {
		return nil, err
	}
	var all []*container
	for _, l := range list {
		if !slices.Contains(which, l.ID) && !slices.Contains(which, l.name()) {
			continue
		}
		var found []*container
		err := e.existing(ctx, "containers", &found, "inspect", "--type", "container", l.ID)
		if lacksStorage(err) {
			c := &container{ID: l.ID, Name: l.name(), Image: l.ImageID}
			c.State.Status = statusRemoving
			found, err = []*container{c}, json.Unmarshal(l.Labels, &c.Config.Labels)
		}
		if err != nil {
			return nil, fmt.Errorf("look at the container %s: %w", l.name(), err)
		}
		all = append(all, found...)
	}
	return all, nil
}
