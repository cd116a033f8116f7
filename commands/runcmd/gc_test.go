package runcmd

import "testing"

func TestTheHeapHasRoomUpToItsBoundAndLittleBeyond(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		glyphs             int
		inUse, least, most int64 // MiB; the heap at the next collection is between the two
	}{{10, 4, 32, 64}, {1000, 20, 48, 80}, {100_000, 200, 500, 560}, {100_000, 480, 560, 600}, {0, 480, 560, 600}} {
		next := c.inUse * int64(100+gcPace{growthAfterLoading, c.glyphs}.growthPercent(c.inUse*mib)) / 100
		if next < c.least || next > c.most {
			t.Errorf("with %d glyphs, a heap of %d MiB grows to %d", c.glyphs, c.inUse, next)
		}
	}
}
