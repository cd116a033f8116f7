package runcmd

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"

	"golem/scrolls"
)

// By default Go collects garbage whenever the heap has doubled, starting at 4 MiB. A run keeps nearly all its data
// until the end, so a small run would collect often for nothing, and a large one would use twice the memory it needs.
const (
	initialHeap   = 4 << 20  // the heap size of Go's first collection
	minHeadroom   = 28 << 20 // the garbage that may always accumulate between collections
	bytesPerGlyph = 5600     // the heap budget for each glyph, garbage included

	// The minimum heap growth between collections, in percent. Loading gets more: parsing creates mostly garbage.
	growthWhileLoading, growthAfterLoading = 80, 25
)

// A gcPace determines how far the heap may grow between collections.
type gcPace struct{ minGrowth, glyphs int }

// growthPercent returns the GOGC value for a heap with inUse live bytes.
func (p gcPace) growthPercent(inUse int64) int {
	room := max(minHeadroom, int64(p.glyphs)*bytesPerGlyph-inUse)
	return max(p.minGrowth, int(100*room/max(inUse, initialHeap)))
}

// currentPace is nil until setGCPace is called.
var currentPace atomic.Pointer[gcPace]

// setGCPace sets how far the heap may grow, starting with the next collection. It does nothing if GOGC is set.
func setGCPace(p gcPace) {
	if os.Getenv("GOGC") == "" && currentPace.Swap(&p) == nil {
		adjustGC([]metrics.Sample{{Name: "/gc/heap/live:bytes"}})
	}
}

func paceGCForScroll(scroll *scrolls.Scroll) {
	setGCPace(gcPace{growthAfterLoading, len(scroll.Glyphs())})
}

// adjustGC sets the GC percentage from the live heap, and schedules itself to run again after the next collection.
func adjustGC(inUse []metrics.Sample) {
	metrics.Read(inUse)
	debug.SetGCPercent(currentPace.Load().growthPercent(int64(inUse[0].Value.Uint64())))
	runtime.AddCleanup(new(*int), adjustGC, inUse)
}
