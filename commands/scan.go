package commands

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"unicode"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/adopt"
	"golem/reconcilers/checks"
	"golem/reconcilers/facts"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// scan proposes a scroll for what differs from the host's packages. It leaves out what golem manages already, and
// what a plan would change.
func (s *session) scan(ctx context.Context) error {
	scope, err := adopt.NewScope(s.StringSlice("exclude"), s.StringSlice("include"))
	if err != nil {
		return misuse(s.Command, "%v", err)
	}
	if s.IsSet("out") && s.job == nil {
		if err := s.checkScanDir(); err != nil {
			return err
		}
	}
	snap, err := s.snapshot()
	if err != nil {
		return err
	}
	name, err := s.scanName(snap.Applied)
	if err != nil {
		return err
	}
	world := port.NewWorld(s.host, nil)
	defer world.Close()
	draft, err := adopt.Compose(ctx, world, snap.Applied, adopt.Options{Name: name, Hostname: facts.Hostname(s.host), WithFiles: s.IsSet("out"), Scope: scope})
	if err != nil {
		return err
	}
	bad, err := s.misfits(ctx, draft, draft.Keys())
	if err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(bad)) {
		draft.Drop(key, "golem would change it: "+strings.TrimSuffix(bad[key], "."))
	}
	files, err := draft.Files()
	switch {
	case err != nil:
		return err
	case s.IsSet("out"):
		return s.deliverScan(scanned{files, draft.Leaves(), draft.Notes(), draft.Suspects()})
	}
	_, err = s.out.Write(files[0].Data)
	return err
}

// scanName returns the name of the scanned scroll. Applying it under the name of another scroll would undo that one.
func (s *session) scanName(applied []state.Applied) (string, error) {
	isTaken := func(name string) bool {
		return slices.ContainsFunc(applied, func(a state.Applied) bool { return a.Lineage == name })
	}
	if name := s.String("name"); isTaken(name) {
		return "", port.WithHint(fmt.Sprintf("scan the host: golem manages a scroll named %q on this host already", name), "take another --name")
	} else if name != "" {
		return name, scrolls.CheckName(name)
	}
	own := lineageName(facts.Hostname(s.host))
	name := own
	for i := 2; isTaken(name); i++ {
		name = fmt.Sprint(own[:min(len(own), 60)], "-", i)
	}
	return name, nil
}

// misfits returns those of some glyphs that a plan refuses or would change, each with the reason. A refusal does not say its key, so
// it halves the glyphs until one is left.
func (s *session) misfits(ctx context.Context, draft *adopt.Draft, keys []scrolls.Key) (map[scrolls.Key]string, error) {
	bad, err := s.changed(ctx, draft.Only(keys))
	refusal, isRefused := errors.AsType[*scrolls.Diagnostics](err)
	switch {
	case !isRefused || len(keys) == 0:
		return bad, err
	case len(keys) == 1:
		return map[scrolls.Key]string{keys[0]: refusal.All[0].Detail}, nil
	}
	bad = map[scrolls.Key]string{}
	for half := range slices.Chunk(keys, (len(keys)+1)/2) {
		more, err := s.misfits(ctx, draft, half)
		if err != nil {
			return nil, err
		}
		maps.Copy(bad, more)
	}
	return bad, nil
}

// changed plans a draft on the host without a journal. It returns the keys that the plan would change, and how.
func (s *session) changed(ctx context.Context, draft *adopt.Draft) (map[scrolls.Key]string, error) {
	files, err := draft.Files()
	if err != nil {
		return nil, err
	}
	dir, err := s.host.ScratchDir("scan")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if err := writeScanFiles(dir, files); err != nil {
		return nil, fmt.Errorf("check the scanned scroll: %w", err)
	}
	scroll, err := scrolls.Load(dir, scrolls.Options{Kinds: reconcilers.Kinds(), Checks: checks.Kinds, Facts: facts.Of(s.host), Interrupt: ctx.Done()})
	if err != nil {
		return nil, fmt.Errorf("check the scanned scroll: %w", err)
	}
	world := port.NewWorld(s.host, nil)
	defer world.Close()
	p, err := plan.Make(plan.Input{Context: ctx, Scroll: scroll, Lineage: scroll.Name, Host: facts.Hostname(s.host), Snapshot: &state.Snapshot{}, World: world})
	if err != nil {
		return nil, err
	}
	bad := map[scrolls.Key]string{}
	for _, c := range p.Changes() {
		if c.Effect != port.EffectRecord {
			bad[c.Key] = c.Reason
		}
	}
	return bad, nil
}

// lineageName makes a lineage's name of a host's.
func lineageName(host string) string {
	name := strings.Map(func(r rune) rune {
		if r < 0x80 && (unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune("._-", r)) {
			return r
		}
		return '-'
	}, host)
	if name = strings.Trim(name, "._-"); name == "" {
		return "host"
	}
	return name[:min(len(name), 64)]
}
