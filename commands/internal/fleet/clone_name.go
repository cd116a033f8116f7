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

// A scroll at the top of a repository is named after its clone's directory, and each clone may have another one. This file finds
// the name under which a host knows such a scroll.

// AppliedClones has the names of a host's scrolls. Only a scroll that is named after a clone's directory has a Checkout.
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

// NameInOtherClone returns the name under which another clone of a directory was applied. It returns "" unless exactly one scroll
// of the host fits, and if the host knows the directory's own name.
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
	clone.Root = "" // two projects that began as clones of one template share their first commit
	names := slices.DeleteFunc(slices.Collect(maps.Keys(applied)), func(name string) bool {
		return !clone.Compare(ctx, dir, applied[name].Commit).IsSameScroll(applied[name])
	})
	if len(names) != 1 {
		return ""
	}
	return names[0]
}
