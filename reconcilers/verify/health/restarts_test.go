package health

import (
	"testing"
	"time"
)

func TestACrashRightAfterListingTheUnitsIsDetected(t *testing.T) {
	h := newHost(t)
	h.serve("web", "/fake/run", "Restart=always")
	before := h.look(anything)
	h.serve("web", "/fake/dies", "Restart=always")
	h.afterList = func() {
		h.afterList = nil
		h.Sleep(1050 * time.Millisecond)
		h.ctl("show web.service") // the fake deletes the link
		h.Sleep(100 * time.Millisecond)
	}
	h.wants(before, Expected{}, "unit:web.service it ends again and again")
}

func TestAnAutoRestartingWorkerPassesItsCheckOnCleanExitsButFailsOnCrashes(t *testing.T) {
	h := newHost(t)
	h.serve("worker", "/fake/ends", "Restart=always")
	h.Sleep(2500 * time.Millisecond) // four rounds
	if failed, err := FailedUnits(t.Context(), h.w, nil); err != nil || len(failed) > 0 {
		t.Errorf("failed: %v, %v", failed, err)
	}
	before := h.look(anything)
	h.ctl("restart worker.service")
	h.Sleep(700 * time.Millisecond)
	h.wants(before, Expected{})
	h.serve("worker", "/fake/dies", "Restart=always")
	h.Sleep(1200 * time.Millisecond)
	h.wants(before, Expected{}, "unit:worker.service it ends again and again")
}
