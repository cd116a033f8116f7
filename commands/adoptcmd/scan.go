package adoptcmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"unicode"

	"golem/commands/command"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/adopt"
	"golem/reconcilers/port"
	"golem/reconcilers/system/facts"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
	"golem/state"
)

// scanHost proposes a scroll for everything that differs from the host's packages. It omits objects that golem already
// manages, and glyphs that would change the host if applied.
func (opts *options) scanHost(ctx context.Context, env *command.Env) error {
	scope, err := adopt.NewScope(opts.excludes, opts.includes)
	if err != nil {
		return env.Usagef("%v", err)
	}
	if opts.out.IsSet && env.Job == nil {
		if err := opts.checkOutDir(env); err != nil {
			return err
		}
	}
	snap, err := env.Snapshot()
	if err != nil {
		return err
	}
	name, err := chooseScrollName(env, snap.Applied)
	if err != nil {
		return err
	}
	world := port.NewWorld(env.Host, nil)
	defer world.Close()
	draft, err := adopt.Compose(ctx, world, snap.Applied, adopt.Options{Name: name, Hostname: facts.Hostname(env.Host), WithFiles: opts.out.IsSet, Scope: scope})
	if err != nil {
		return err
	}
	bad, err := findMismatches(ctx, env, draft, draft.Keys())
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
	case opts.out.IsSet:
		return opts.writeScan(env, scanResult{files, draft.Leaves(), draft.Notes(), draft.Suspects()})
	}
	_, err = env.UI.Stdout.Write(files[0].Data)
	return err
}

// chooseScrollName returns a name for the scanned scroll: --name, or else one based on the hostname. The name must be
// unused, because applying the scan under an existing scroll's name would undo that scroll.
func chooseScrollName(env *command.Env, applied []state.Applied) (string, error) {
	isTaken := func(name string) bool {
		return slices.ContainsFunc(applied, func(a state.Applied) bool { return a.Lineage == name })
	}
	if name := env.Global.Name; isTaken(name) {
		return "", phrases.WithHint(fmt.Sprintf("scan the host: golem manages a scroll named %q on this host already", name), "take another --name")
	} else if name != "" {
		return name, scrolls.CheckName(name)
	}
	own := sanitizeName(facts.Hostname(env.Host))
	name := own
	for i := 2; isTaken(name); i++ {
		name = fmt.Sprint(own[:min(len(own), 60)], "-", i)
	}
	return name, nil
}

// findMismatches plans the draft's glyphs with the given keys, and returns a reason for each glyph that is invalid or
// would change the host. Diagnostics do not name the key, so invalid glyphs are found by bisection.
func findMismatches(ctx context.Context, env *command.Env, draft *adopt.Draft, keys []scrolls.Key) (map[scrolls.Key]string, error) {
	bad, err := planDraft(ctx, env, draft.Only(keys))
	refusal, isRefused := errors.AsType[*scrolls.Diagnostics](err)
	switch {
	case !isRefused || len(keys) == 0:
		return bad, err
	case len(keys) == 1:
		return map[scrolls.Key]string{keys[0]: refusal.All[0].Detail}, nil
	}
	bad = map[scrolls.Key]string{}
	for half := range slices.Chunk(keys, (len(keys)+1)/2) {
		more, err := findMismatches(ctx, env, draft, half)
		if err != nil {
			return nil, err
		}
		maps.Copy(bad, more)
	}
	return bad, nil
}

// planDraft plans a draft against the host with an empty journal. It returns the keys that would change, with reasons.
func planDraft(ctx context.Context, env *command.Env, draft *adopt.Draft) (map[scrolls.Key]string, error) {
	files, err := draft.Files()
	if err != nil {
		return nil, err
	}
	dir, err := env.Host.ScratchDir("scan")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if err := writeScanFiles(dir, files); err != nil {
		return nil, fmt.Errorf("check the scanned scroll: %w", err)
	}
	scroll, err := scrolls.Load(dir, scrolls.Options{Kinds: reconcilers.Kinds(), Checks: checks.Kinds, Facts: facts.Of(env.Host), Interrupt: ctx.Done()})
	if err != nil {
		return nil, fmt.Errorf("check the scanned scroll: %w", err)
	}
	world := port.NewWorld(env.Host, nil)
	defer world.Close()
	p, err := plan.Make(plan.Input{Context: ctx, Scroll: scroll, Lineage: scroll.Name, Host: facts.Hostname(env.Host), Snapshot: &state.Snapshot{}, World: world})
	if err != nil {
		return nil, err
	}
	bad := map[scrolls.Key]string{}
	for _, c := range p.Changes() {
		if c.Effect != port.EffectRecord && !c.SparesServices() {
			bad[c.Key] = c.Reason
		}
	}
	return bad, nil
}

// sanitizeName turns a hostname into a valid scroll name.
func sanitizeName(host string) string {
	name := strings.Map(func(r rune) rune {
		if r < 0x80 && (unicode.In(r, unicode.Letter, unicode.Digit) || strings.ContainsRune("._-", r)) {
			return r
		}
		return '-'
	}, host)
	if name = strings.Trim(name, "._-"); name == "" {
		return "host"
	}
	return name[:min(len(name), 64)]
}
