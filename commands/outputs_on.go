package commands

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"sync"

	"golem/commands/internal/fleet"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// outputOn is golem output with --on.
func (s *session) outputOn(ctx context.Context, f *fleet.Fleet) (int, error) {
	if err := s.checkOutputFlags(); err != nil {
		return 0, err
	}
	for _, h := range f.Hosts {
		if s.Bool("save") && h.Member == nil {
			return 0, port.WithHint("save the outputs of "+h.Name+": no inventory has this host", "add it to "+scrolls.InventoryFile)
		}
	}
	var mu sync.Mutex
	answers := map[string][]scrolls.Output{}
	code, err := fleet.Gather(ctx, f, func(h *fleet.Host, r fleet.Remote) ([]scrolls.Output, error) {
		path, _ := s.scrollOf(h.Member) // fleetLoader has checked it
		return s.readOutputs(path, s.remoteOptions(ctx, h, r), r.ReadData)
	}, func(w io.Writer, h *fleet.Host, outputs []scrolls.Output) error {
		if s.Bool("save") {
			mu.Lock()
			defer mu.Unlock()
			answers[h.Member.Name] = outputs
		}
		return s.writeOutputs(w, outputs)
	})
	if err != nil || len(answers) == 0 || ctx.Err() != nil {
		return code, err
	}
	return code, s.saveOutputs(answers)
}

// saveOutputs merges some hosts' outputs into the inventory's file. It leaves the file alone if they are in it already.
func (s *session) saveOutputs(answers map[string][]scrolls.Output) error {
	saved, err := s.inventory.ReadOutputs()
	if err != nil {
		return err
	}
	before := host.Encode(saved)
	isPartial := s.Args().Present() || s.IsSet("scroll")
	var withheld []string
	for name, outputs := range answers {
		saved[name] = mergeOutputs(saved[name], outputs, isPartial)
		if len(saved[name]) == 0 {
			delete(saved, name)
		}
		for _, o := range outputs {
			if o.IsWithheld && !o.IsSensitive {
				withheld = append(withheld, o.Name)
			}
		}
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(withheld))) {
		s.say("note: ", name+" is not saved: it comes from a file that not everybody may read. If it is no secret, write sensitive = false in its data block")
	}
	path, result := s.inventory.OutputsPath(), "Nothing new for %s."
	if !bytes.Equal(before, host.Encode(saved)) {
		result = "Saved to %s. Commit it, and apply."
		err = host.ReplaceFile(path, ".golem-outputs-*", func(f *os.File) error {
			return errors.Join(plan.WriteJSON(f, saved), f.Chmod(0o644), f.Sync())
		})
	}
	if err != nil {
		return fmt.Errorf("save outputs to %s: %w", path, err)
	}
	if s.Bool("json") {
		return nil
	}
	return s.warnUnprinted(s.printer().Say(result, plan.Printable(path)))
}

// mergeOutputs returns a host's new entry. An output that is not known keeps its saved value, and a secret one loses it.
// isPartial says that the host may have further outputs, which stay.
func mergeOutputs(saved map[string]json.RawMessage, outputs []scrolls.Output, isPartial bool) map[string]json.RawMessage {
	entry := map[string]json.RawMessage{}
	if isPartial {
		maps.Copy(entry, saved)
	}
	for _, o := range outputs {
		switch {
		case isSecretOutput(o):
			delete(entry, o.Name)
		case o.Unknown == "":
			entry[o.Name] = host.Encode(o.Value)
		case saved[o.Name] != nil:
			entry[o.Name] = saved[o.Name]
		}
	}
	return entry
}
