package admin

import (
	"maps"
	"slices"
	"time"

	"golem/apply"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// EndedRollbacks are the revisions of a scroll that a prune deleted, from First to Last.
type EndedRollbacks struct {
	Name  string `json:"name"`
	First int    `json:"first"`
	Last  int    `json:"last"`
}

// PruneSecrets is Prune, and also deletes the sensitive values that only a rollback needs.
func PruneSecrets(j *state.Journal, before time.Time) (*Pruned, []EndedRollbacks, error) {
	was, err := oldestRevisions(j)
	if err != nil {
		return nil, nil, err
	}
	pruned, err := pruneIfIdle(j, "prune the journal", func() (*state.Pruned, error) {
		inUse, err := readSecretsInUse(j)
		if err != nil {
			return nil, err
		}
		return j.PruneSecrets(before, inUse.findOld)
	})
	if err != nil {
		return nil, nil, err
	}
	now, err := oldestRevisions(j)
	ended := []EndedRollbacks{}
	for _, name := range slices.Sorted(maps.Keys(was)) {
		if now[name] > was[name] {
			ended = append(ended, EndedRollbacks{name, was[name], now[name] - 1})
		}
	}
	return pruned, ended, err
}

// oldestRevisions returns the number of each lineage's oldest revision.
func oldestRevisions(j *state.Journal) (map[string]int, error) {
	all, err := j.Revisions("")
	oldest := map[string]int{}
	for _, rev := range all {
		if number, isKnown := oldest[rev.Lineage]; !isKnown || rev.Number < number {
			oldest[rev.Lineage] = rev.Number
		}
	}
	return oldest, err
}

// secretsInUse is a set of sensitive attribute values, as JSON. It holds whole values and not only their secret parts,
// because the glyphs of older golems do not list a secret that the scroll has escaped.
type secretsInUse map[string]bool

// readSecretsInUse returns the sensitive values of the applied glyphs and checks, and of the pending undos.
func readSecretsInUse(j *state.Journal) (secretsInUse, error) {
	snap, err := j.Snapshot()
	if err != nil {
		return nil, err
	}
	inUse := secretsInUse{}
	for _, a := range snap.Applied {
		inUse.add(a.Glyph)
	}
	for _, record := range snap.Records {
		inUse.addLayers(record)
	}
	for _, s := range snap.Owed {
		inUse.addLayers(s.Before)
		inUse.addLayers(s.After)
		for _, part := range s.Glyphs {
			inUse.add(part.Old, part.New)
		}
	}
	applied, err := apply.AppliedChecks(j, snap, "")
	for _, scroll := range applied {
		for _, leaf := range scroll.Leaves {
			inUse.add(leaf.Checks...)
		}
	}
	return inUse, err
}

func (s secretsInUse) addLayers(record *state.Record) {
	if record == nil {
		return
	}
	for _, layer := range record.Layers {
		s.add(layer.Glyph)
	}
}

func (s secretsInUse) add(glyphs ...*scrolls.Glyph) {
	for _, g := range glyphs {
		for _, value := range sensitiveValues(g) {
			s[value] = true
		}
	}
}

// findOld is a state.SecretFinder.
func (s secretsInUse) findOld(g *scrolls.Glyph) []string {
	if slices.ContainsFunc(sensitiveValues(g), func(value string) bool { return !s[value] }) {
		return port.HiddenAttrs(g)
	}
	return nil
}

func sensitiveValues(g *scrolls.Glyph) (values []string) {
	if g == nil {
		return nil
	}
	for _, name := range port.HiddenAttrs(g) {
		if value := g.Attrs[name]; value != nil {
			values = append(values, string(host.Encode(value)))
		}
	}
	return values
}
