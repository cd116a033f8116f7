package fleet

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golem/state"
)

// A scroll at the top of a git repository is named after the clone's directory, which may differ between clones. This
// file finds the name under which a host knows such a scroll.

// AppliedClones maps each scroll name on a host to the git checkout from which the scroll was last applied. The value
// is zero for a destroyed scroll, and for one that is not named after a clone's top directory.
type AppliedClones map[string]state.Checkout

// ReadAppliedClones reads a host's AppliedClones from its journal.
func ReadAppliedClones(journal *state.Reader) (AppliedClones, error) {
	snap, err := journal.Names()
	if err != nil {
		return nil, err
	}
	all := AppliedClones{}
	for name, l := range snap.Lineages {
		all[name] = state.Checkout{}
		if isNamedAfterDir := l.Dir != "" && !strings.HasSuffix(l.Source, ".hcl"); !isNamedAfterDir {
			continue
		}
		last, err := journal.LastApplied(name)
		if err != nil {
			return nil, err
		}
		if last != nil && last.Run.Command != "destroy" && last.Run.Checkout.Path == "." {
			all[name] = last.Run.Checkout
		}
	}
	return all, nil
}

// NameInOtherClone returns the scroll name under which another clone of dir's repository was applied. It returns "" if
// dir is not the top of a clone, the host has a scroll named after dir, or there is not exactly one match.
func NameInOtherClone(ctx context.Context, dir string, read func() AppliedClones) string {
	if _, err := os.Lstat(filepath.Join(dir, ".git")); err != nil {
		return ""
	}
	applied := read()
	_, hasOwnName := applied[filepath.Base(dir)]
	maps.DeleteFunc(applied, func(_ string, c state.Checkout) bool { return c.Commit == "" })
	if hasOwnName || len(applied) == 0 {
		return ""
	}
	clone := ReadClone(ctx, dir)
	clone.Root = "" // ignore the root commit, which projects from the same template share
	names := slices.DeleteFunc(slices.Collect(maps.Keys(applied)), func(name string) bool {
		return !clone.Compare(ctx, dir, applied[name].Commit).IsSameScroll(applied[name])
	})
	if len(names) != 1 {
		return ""
	}
	return names[0]
}
