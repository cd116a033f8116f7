package service

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
	"golem/state"
)

func TestPrefetchedUnitsAreDroppedAfterALongWait(t *testing.T) {
	sd := &fake.Systemd{Root: t.TempDir()}
	if err := sd.Boot(); err != nil {
		t.Fatal(err)
	}
	h, err := host.OpenHost(sd.Root)
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	h.Booted = true
	h.Exec = func(_ context.Context, c host.Command) (host.Output, error) {
		a, _ := sd.Run(c.Argv...)
		return host.Output{Stdout: []byte(a.Out)}, nil
	}
	declared := []*scrolls.Glyph{{Kind: Kind.Name, Attrs: scrolls.Attrs{"unit": "web"}}}
	for pause, staysCached := range map[time.Duration]bool{time.Millisecond: true, time.Minute: false} {
		synctest.Test(t, func(t *testing.T) {
			w := port.NewWorld(h, nil)
			defer w.Close()
			wait := prefetch(t.Context(), w, declared, &state.Snapshot{})
			time.Sleep(pause)
			wait()
			if isCached := systemd.Cached(w, "web.service") != nil; isCached != staysCached {
				t.Errorf("after %s, the unit is cached: %t", pause, isCached)
			}
		})
	}
}
