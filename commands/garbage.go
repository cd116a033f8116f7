package commands

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
)

// Go collects garbage whenever the heap has doubled, from 4 MiB on. Nearly all that a run has stays in use until its end. So
// a small run would collect many times for nothing, and a large one would take twice the memory that it needs.
const (
	firstHeap   = 4 << 20  // at which Go collects for the first time
	garbageRoom = 32 << 20 // what a run may always leave behind
	leastGrowth = 50       // percent of what is in use, by which the heap may always grow
)

// paceCollector sets how the heap may grow, now and after each collection. GOGC decides instead, if it is set.
var paceCollector = sync.OnceFunc(func() {
	if os.Getenv("GOGC") == "" {
		pace(0)
	}
})

func pace(inUse uint64) {
	debug.SetGCPercent(growth(inUse))
	runtime.AddCleanup(new(*int), func(live []metrics.Sample) { // the next collection finds it unused
		metrics.Read(live)
		pace(live[0].Value.Uint64())
	}, []metrics.Sample{{Name: "/gc/heap/live:bytes"}})
}

// growth is the percent by which a heap may grow that has so many bytes in use.
func growth(inUse uint64) int { return max(leastGrowth, int(100*garbageRoom/max(inUse, firstHeap))) }
