package plan

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// Try runs each planned change that supports it, like a captured command, in a sandbox that leaves the host unchanged.
// It reports whether any ran.
func Try(ctx context.Context, w *port.World, turns []*port.Turn) (did bool, err error) {
	for _, t := range turns {
		trier := port.TypeOf(t.Sort).Trier
		if trier == nil {
			continue
		}
		one, err := trier.Try(ctx, w, t)
		if err != nil {
			return did, err
		}
		did = did || one
	}
	return did, nil
}

// Trials returns the results of the sandbox runs that Try made, so that a saved plan can include them. The results are
// keyed by resource type, and their files by hash.
func Trials(h *host.Host) (saved map[string]json.RawMessage, files map[string]string, err error) {
	saved, files = map[string]json.RawMessage{}, map[string]string{}
	for _, t := range port.Types() {
		if t.Trier == nil {
			continue
		}
		body, more, err := t.Trier.Trials(h)
		if err != nil {
			return nil, nil, err
		}
		maps.Copy(files, more)
		if len(body) > 0 {
			saved[t.Name] = body
		}
	}
	return saved, files, nil
}

// Recall loads from a saved plan the results of the commands that were run in a sandbox during planning.
func Recall(h *host.Host, saved map[string]json.RawMessage, dir string) error {
	for sort, body := range saved {
		trier := port.TypeOf(sort).Trier
		if trier == nil {
			return fmt.Errorf("recall what was tried: this golem does not know how to try a %q", sort)
		}
		if err := trier.Recall(h, body, dir); err != nil {
			return err
		}
	}
	return nil
}
