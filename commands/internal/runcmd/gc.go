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
	minHeadroom   = 48 << 20 // the garbage that may always accumulate between collections
	bytesPerGlyph = 5600     // the heap budget for each glyph, garbage included

	// The minimum growth between collections, in percent. Parsing creates mostly short-lived objects.
	growthWhileLoading, growthAfterLoading = 80, 25
)

// A gcPace says how the heap may grow.
type gcPace struct{ minGrowth, glyphs int }

// growthPercent is the percent by which a heap may grow that has so many bytes in use.
func (p gcPace) growthPercent(inUse int64) int {
	room := max(minHeadroom, int64(p.glyphs)*bytesPerGlyph-inUse)
	return max(p.minGrowth, int(100*room/max(inUse, initialHeap)))
}

// currentPace is the pace of this process; nil until there is one.
var currentPace atomic.Pointer[gcPace]

// setGCPace sets the pace from the next collection on. GOGC decides instead, if it is set.
func setGCPace(p gcPace) {
	if os.Getenv("GOGC") == "" && currentPace.Swap(&p) == nil {
		adjustGC([]metrics.Sample{{Name: "/gc/heap/live:bytes"}})
	}
}

// paceGCForScroll sets the pace of a run that has its scroll.
func paceGCForScroll(scroll *scrolls.Scroll) {
	setGCPace(gcPace{growthAfterLoading, len(scroll.Glyphs())})
}

// adjustGC tells Go when to collect, and does that again after the next collection.
func adjustGC(inUse []metrics.Sample) {
	metrics.Read(inUse)
	debug.SetGCPercent(currentPace.Load().growthPercent(int64(inUse[0].Value.Uint64())))
	runtime.AddCleanup(new(*int), adjustGC, inUse)
}
