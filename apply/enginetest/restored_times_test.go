package enginetest

import (
	"context"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"golem/apply"
	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// A zoneHost has a server that, like bind, reloads /etc/zone only if that is newer than the loaded version.
type zoneHost struct {
	*applytest.UnitHost
	t        *testing.T
	original time.Time
	loadedAt time.Time
	serves   string
}

func newZoneHost(t *testing.T) *zoneHost {
	h := &zoneHost{UnitHost: applytest.NewUnitHost(t), t: t, original: time.Unix(1_000_000_000, 123), serves: "old"}
	h.WriteFile(t, "/etc/zone", "old")
	if err := os.Chtimes(h.RootDir+"/etc/zone", h.original, h.original); err != nil {
		t.Fatal(err)
	}
	h.Ctl("start", "docker.service")
	h.Arrange = func(opened *host.Host) {
		applytest.RunBySystemd(opened, h.Systemd)
		bySystemd := opened.Exec
		opened.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
			if c.Argv[0] == "is-old" && h.serves != "old" {
				return host.Output{}, os.ErrInvalid
			}
			if c.Argv[0] == "is-old" {
				return host.Output{}, nil
			}
			if slices.Contains(c.Argv, "reload") && h.modified().After(h.loadedAt) {
				h.serves, h.loadedAt = h.ReadFile(t, "/etc/zone"), h.modified()
			}
			return bySystemd(ctx, c)
		}
	}
	return h
}

func (h *zoneHost) modified() time.Time {
	info, err := os.Stat(h.RootDir + "/etc/zone")
	if err != nil {
		h.t.Fatal(err)
	}
	return info.ModTime()
}

// isOriginal fails unless the server has the old zone, and the file its old time.
func (h *zoneHost) isOriginal(when string) {
	h.t.Helper()
	if h.serves != "old" || !h.modified().Equal(h.original) {
		h.t.Fatalf("%s: the server has %q, and the file's time is %v", when, h.serves, h.modified())
	}
}

func zoneReload() *scrolls.Glyph {
	return applytest.Service("docker.service", "reload_on", []any{"file:/etc/zone"})
}

func newZone() *scrolls.Scroll {
	return applytest.Once(applytest.FileGlyph("/etc/zone", "new"), zoneReload())
}

func rejectedZone() *scrolls.Scroll {
	s := newZone()
	s.Leaves[0].Checks = []*scrolls.Glyph{applytest.CommandCheck("is-old")}
	return s
}

func TestARestoredFileLooksNewToItsReloadAndThenHasItsOldTime(t *testing.T) {
	t.Parallel()
	for name, undo := range map[string]func(*zoneHost) error{
		"failed leaf": func(h *zoneHost) error {
			_, err := h.Apply(rejectedZone(), "run")
			return err
		},
		"destroy": func(h *zoneHost) error {
			h.MustApply(t, newZone())
			_, err := h.Apply(nil, "run")
			return err
		},
		"rollback": func(h *zoneHost) error {
			h.MustApply(t, applytest.Once(zoneReload()))
			h.MustApply(t, newZone())
			_, err := h.ApplyAs(context.Background(), apply.Options{Lineage: "run", Back: &revisions.Back{}}, nil)
			return err
		},
		"automatic rollback": func(h *zoneHost) error {
			if _, err := h.Unconfirmed(newZone(), nil); err != nil {
				return err
			}
			_, err := h.TakenBack(nil)
			return err
		},
	} {
		h := newZoneHost(t)
		if err := undo(h); err != nil || h.loadedAt.IsZero() {
			t.Fatalf("%s: the server has not reloaded: %v", name, err)
		}
		h.isOriginal(name)
	}
}

func TestARestoredFileIsReloadedAndHasItsOldTimeAfterACrashAtAnyPoint(t *testing.T) {
	t.Parallel()
	for name, story := range map[string]struct{ before, crashing *scrolls.Scroll }{
		"failed leaf": {nil, rejectedZone()},
		"destroy":     {newZone(), nil},
	} {
		for n, died := 1, true; died; n++ {
			h, left := newZoneHost(t), -1
			if story.before != nil {
				h.MustApply(t, story.before)
			}
			died = applytest.Dies(func() {
				o := apply.Options{Scroll: story.crashing, Lineage: "run", Approve: func(*plan.Plan) (bool, error) {
					left = n
					return true, nil
				}}
				_, err := h.ApplyAs(context.Background(), o, func(op, _ string) error {
					if left--; left == 0 {
						panic(applytest.Death{At: op})
					}
					return nil
				})
				if err != nil {
					t.Fatal(err)
				}
			})
			h.MustApply(t, nil)
			h.isOriginal(fmt.Sprintf("%s, killed at %d", name, n))
			h.Remove()
		}
	}
}
