package enginetest

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"golem/apply"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/port"
)

func TestFilesNamedLikeGolemsMarkersAreOrdinaryData(t *testing.T) {
	t.Parallel()
	names := []string{"/srv/data/.golem-owner-and-mode/f", "/srv/data/.golem-in-transit/f"}
	s := newShop(t, newProject)
	s.write()
	for _, text := range []string{"earlier", "later"} {
		for _, name := range names {
			s.WriteFile(t, name, text)
		}
		s.mustUpdate("2")
	}
	s.succeeds(s.rollBack(0))
	s.wantState(beforeUpdate)
	for _, name := range names {
		s.Content(t, name, "earlier")
	}
	s.succeeds(s.rollBack(s.Revision(t, "run")))
	for _, name := range names {
		s.Content(t, name, "later")
	}
}

// deep makes the paths longer than a system call takes.
const deep = 3000

// atDepth calls use with the innermost of the nested directories in the data, which it creates.
func (s *shop) atDepth(depth int, use func(*os.Root) error) {
	dir, err := os.OpenRoot(s.RootDir + "/srv/data")
	for i := 0; i < depth && err == nil; i++ {
		outer := dir
		if err = outer.MkdirAll("d", 0o755); err == nil {
			dir, err = outer.OpenRoot("d")
		}
		outer.Close()
	}
	if err == nil {
		err = errors.Join(use(dir), dir.Close())
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

func TestThreeThousandNestedDirectoriesAreRolledBack(t *testing.T) {
	t.Parallel()
	s := newShop(t, newProject)
	s.write()
	for _, text := range []string{"earlier", "later"} {
		s.atDepth(deep, func(dir *os.Root) error { return dir.WriteFile("f", []byte(text), 0o644) })
		s.mustUpdate("2")
	}
	s.succeeds(s.rollBack(0))
	s.wantState(beforeUpdate)
	s.atDepth(deep, func(dir *os.Root) error {
		text, err := dir.ReadFile("f")
		if string(text) != "earlier" {
			t.Errorf("the innermost file has %q", text)
		}
		return err
	})
}

// BenchmarkNestedDirectories times an update with a checkpoint, at a tenth of the depth and at all of it.
func BenchmarkNestedDirectories(b *testing.B) {
	for b.Loop() {
		for unit, depth := range map[string]int{"shallow-ms": deep / 10, "deep-ms": deep} {
			s := newShop(b, newProject)
			s.atDepth(depth, func(dir *os.Root) error { return dir.WriteFile("f", nil, 0o644) })
			began := time.Now()
			s.mustUpdate("2")
			b.ReportMetric(float64(time.Since(began).Milliseconds()), unit)
		}
	}
}

func TestTheSurveyOfACheckpointEndsAtASignal(t *testing.T) {
	t.Parallel()
	s := newShop(t, newProject)
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	err := s.On(nil, func(o apply.Options) error {
		w := port.NewWorld(o.Host, nil)
		defer w.Close()
		_, err := checkpoint.NewStore(w, nil, nil).Survey(ctx, port.DataSet{Items: []port.DataItem{{Name: "data", Path: "/srv/data"}}})
		return err
	})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("the survey ends with %v", err)
	}
}
