package checkpoint

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/data/files"
	"golem/reconcilers/port/claims"
	"golem/reconcilers/undo/changeset"
)

// A directory of data may also hold files that golem writes. Those belong to the code: no checkpoint has them, and no move
// touches them. Package claims says which they are.

// claimsBeneath returns golem's claims inside a part.
func (s Store) claimsBeneath(ctx context.Context, p *Part) (claims.Set, error) {
	if s.world == nil {
		return claims.Set{}, nil
	}
	return claims.Beneath(ctx, s.world, p.Path)
}

// leaveOut adds golem's files to a part's Except, and golem's directories to its Dirs. It passes over the paths for which
// isData is true.
func (l locator) leaveOut(p *Part, claimed claims.Set, isData func(file string) bool) {
	skips := skipperOf(p.Except)
	p.Except, p.Dirs = slices.Clone(p.Except), slices.Clone(p.Dirs)
	for _, file := range slices.Sorted(maps.Keys(claimed)) {
		switch {
		case skips(file) || isData(file):
		case claimed[file].IsCode():
			p.Except = append(p.Except, file)
		case claimed[file].Exists && l.stat(file).IsDir():
			p.Dirs = append(p.Dirs, file)
		}
	}
	p.Dirs = slices.Compact(slices.Sorted(slices.Values(p.Dirs)))
}

// spareDeclared makes a move leave golem's present files alone, unless the checkpoint has data for their paths. It returns
// the present files that hold data, and that the checkpoint has left out as golem's. golem 1.4.0 left out every declared file.
func (l locator) spareDeclared(ctx context.Context, source *Checkpoint, i int, present *Part) (lacking []string, _ error) {
	claimed, err := l.claimsBeneath(ctx, present)
	if err != nil {
		return nil, err
	}
	skips := skipperOf(present.Except)
	for _, file := range present.Except {
		isCode := claimed[file].IsCode() || (l.world != nil && claims.IsCodeAfterRun(l.world, file))
		isProjects := changeset.Within(file, source.Mounts...) // the project's plan says what becomes of that file
		isNamed := skips(path.Dir(file)) || slices.ContainsFunc(source.Stays, func(name string) bool { return l.leadsTo(name, file) })
		isAccountedFor := isCode || isProjects || isNamed
		if !isAccountedFor && l.stat(file).IsFile() {
			lacking = append(lacking, file)
		}
	}
	present.Except = slices.Clone(present.Except)
	for _, file := range lacking { // an older journal would corrupt a database that stays
		for _, suffix := range files.JournalSuffixes {
			present.Except = append(present.Except, file+suffix)
		}
	}
	l.leaveOut(present, claimed, func(file string) bool {
		return l.stat(copyOf(source, i) + strings.TrimPrefix(file, present.Path)).Exists()
	})
	slices.Sort(lacking)
	return slices.Compact(lacking), nil
}

// leadsTo reports whether a name in Checkpoint.Stays is a path of a file, perhaps with links above the file.
func (l locator) leadsTo(name, file string) bool {
	if !path.IsAbs(name) || path.Base(name) != path.Base(file) {
		return false
	}
	dir, err := l.resolve(path.Dir(name))
	return err == nil && dir == path.Dir(file)
}

// describeLacking returns the report's sentence on the files of spareDeclared.
func describeLacking(lacking []string) string {
	return "This data stays as it is, and may be migrated, because the checkpoint lacks it: " + phrases.AndList(lacking) + "."
}

// skipperOf returns a function that reports whether a path is at or below a path in a Part.Except.
// The list may have thousands of an archive's files.
func skipperOf(except []string) func(file string) bool {
	isExcepted, longest := memberOf(except), 0
	for _, file := range except {
		longest = max(longest, len(file))
	}
	return func(file string) bool {
		for end := min(len(file), longest); end > 1; end-- { // so the work does not grow with a file's depth
			if (end == len(file) || file[end] == '/') && isExcepted(file[:end]) {
				return true
			}
		}
		return false
	}
}

func memberOf(list []string) func(string) bool {
	set := make(map[string]bool, len(list))
	for _, one := range list {
		set[one] = true
	}
	return func(one string) bool { return set[one] }
}
