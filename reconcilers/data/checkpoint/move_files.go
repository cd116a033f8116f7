package checkpoint

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/data/files"
	"golem/reconcilers/host/selinux"
	"golem/reconcilers/port/claims"
)

// A transfer is the move of one part.
type transfer struct {
	owner   *Checkpoint // of the present data
	present *Part
	source  string // the copy that is restored
	// A copy of source waits in staged. The present files move to aside, and end in kept. Usually those two are the same.
	staged, aside, kept string
}

// markers returns the directory for golem's notes during the move.
func (t transfer) markers() string { return t.aside + ".markers" }

// byPresentPath turns a test of the present paths into one of the paths in source.
func (t transfer) byPresentPath(test func(string) bool) func(string) bool {
	return func(file string) bool { return test(t.present.Path + strings.TrimPrefix(file, t.source)) }
}

func (m *Move) eachPart(work func(transfer) error) error {
	for n, kept := range m.Displaced {
		for i := range kept.Parts {
			aside := path.Join(kept.Parts[i].Work, kept.ID, strconv.Itoa(i))
			if err := work(transfer{kept, &kept.Parts[i], copyOf(m.Sources[n], i), aside + ".staged", aside, copyOf(kept, i)}); err != nil {
				return err
			}
		}
	}
	return nil
}

func (m *Move) eachPath(work func(transfer) error) error {
	return m.eachPart(func(t transfer) error {
		if t.present.Path == "" {
			return nil
		}
		return work(t)
	})
}

// checkTarget fails if the data can no longer return to its path.
func (l locator) checkTarget(file string) error {
	resolved, err := l.resolve(file)
	switch {
	case err != nil:
		return err
	case resolved != file:
		return phrases.WithHint(fmt.Sprintf("%s now leads to %s", file, resolved), "move the data to its earlier place, or mount it there")
	case !l.stat(path.Dir(file)).IsDir():
		return phrases.WithHint(fmt.Sprintf("the directory %s is gone", path.Dir(file)), "golem apply creates a missing volume, and docker volume create an anonymous one by its name")
	}
	return nil
}

// stageFiles copies a part to the file system of its data. A directory that the checkpoint lacks is staged empty, since it
// may have excluded files, or be a mount point.
func (s Store) stageFiles(ctx context.Context, t transfer) error {
	if err := s.ensurePlace(t.present.Work, t.owner); err != nil {
		return err
	}
	hasCopy, err := s.exists(t.source)
	if err != nil {
		return err
	}
	if hasCopy {
		copier := files.Copier{Skips: t.byPresentPath(skipperOf(t.present.Except)), OmitsIfEmpty: t.byPresentPath(memberOf(t.present.Dirs))}
		if err := s.copyTree(ctx, t.source, t.staged, copier); err != nil {
			return err
		}
		return selinux.RestoreLabels(s.Host, t.staged)
	}
	return files.With(s.Host, t.present.Path, func(present files.Entry) error {
		if !present.IsDir() {
			return nil
		}
		return s.copyTree(ctx, t.present.Path, t.staged, files.Copier{Skips: func(string) bool { return true }})
	})
}

// withPlacement calls use with the staged and the present files of a part.
func (s Store) withPlacement(t transfer, use func(files.Placement) error) error {
	skips, isGolemsDir := skipperOf(t.present.Except), memberOf(t.present.Dirs)
	return s.withOwn(t.staged, func(staged files.Entry) error {
		return files.With(s.Host, t.present.Path, func(present files.Entry) error {
			return use(files.Placement{
				Host: s.Host, Restored: staged, Target: present, Aside: t.aside, Markers: t.markers(), Replaces: true, Spares: skips,
				ClaimOn: func(file string) claims.Claim { return claims.Claim{Content: skips(file), Exists: isGolemsDir(file)} },
			})
		})
	})
}

func (s Store) moveAside(t transfer) error {
	return s.withPlacement(t, func(p files.Placement) error {
		switch {
		case !p.Target.Exists():
			return nil
		case p.Target.IsDir() && p.Restored.IsDir():
			return p.MakeRoom()
		}
		return s.withOwn(t.aside, func(aside files.Entry) error {
			if aside.Exists() && !files.IsCopyOf(p.Target, aside) {
				return fmt.Errorf("move aside %s: a program has created it again; stop that program, and move the file away", p.Target.Path)
			}
			return p.MoveOut(p.Target, aside)
		})
	})
}

func (s Store) moveIn(t transfer) error { return s.withPlacement(t, files.Placement.MoveIn) }

// keepDisplaced completes the checkpoints of the present data.
func (s Store) keepDisplaced(ctx context.Context, m *Move) error {
	if err := s.noteLateWriters(ctx, m); err != nil {
		return err
	}
	err := m.eachPath(func(t transfer) (err error) {
		if err := files.HandOver(s.Host, t.aside, t.markers()); err != nil {
			return err
		}
		if t.aside != t.kept {
			if err := s.copyTree(ctx, t.aside, t.kept, files.Copier{}); err != nil {
				return err
			}
		}
		selinux.Note(s.Host, selinux.SaveLabels(s.Host, t.kept))
		t.present.Bytes, err = s.sizeOf(t.kept)
		return err
	})
	if err != nil {
		return err
	}
	for _, kept := range m.Displaced {
		if err := s.sync(kept); err != nil {
			return err
		}
		kept.IsWhole = true
		if err := s.save(kept); err != nil {
			return err
		}
	}
	return nil
}

// clearWork deletes the present files from the places that services can reach, once a checkpoint has them.
func (s Store) clearWork(m *Move) error {
	return m.eachPath(func(t transfer) error {
		if err := files.RemoveAll(s.Host, t.markers()); err != nil {
			return err
		}
		isHome := slices.ContainsFunc(t.owner.Parts, func(p Part) bool { return p.Home == t.present.Work })
		switch {
		case t.aside == t.kept:
			return nil
		case isHome: // of another part
			return files.RemoveAll(s.Host, t.aside)
		}
		return s.clearPlace(t.present.Work, t.owner)
	})
}
