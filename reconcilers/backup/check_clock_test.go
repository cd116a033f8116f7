package backup

import (
	"testing"
	"time"
)

func TestAnOutcomeInTheFutureIsNotTakenForABackupBesideTheRun(t *testing.T) {
	const day = 24 * time.Hour
	for offset, isBesideRun := range map[time.Duration]bool{-day: false, -time.Minute: true, 200 * day: false} {
		c := &checker{state: &hostState{folder: &folder{}}}
		c.state.times = map[string]time.Time{uncoveredFile: time.Now().Add(offset)}
		if got := c.hasOutcomeSince(time.Now().Add(-time.Hour)); got != isBesideRun {
			t.Errorf("an outcome %s from now: got %t", offset, got)
		}
	}
}
