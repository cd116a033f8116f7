package scrolls

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"

	"golem/internal/phrases"
	"golem/scrolls/funcs"
)

// Resource limits for loading. Without them, a few lines with nested loops or doubling values could use all memory.
const (
	// MaxSourceFile is the maximum size of an HCL file, in bytes.
	MaxSourceFile = 64 << 20
	// maxValue limits the total size of one value: the bytes of its strings, plus valueCost for each element.
	maxValue  = funcs.MaxValue
	valueCost = 16
	// maxDeclared limits the total number of glyphs, block instances and modules in a scroll.
	maxDeclared = 100_000
	// maxMemory limits the heap's growth during a load. maxCPUTime limits the time to evaluate one expression, or to
	// parse a module's files. They catch the cases that the limits above miss.
	maxMemory  = 2 << 30
	maxCPUTime = 30 * time.Second
)

// loadLimits holds the resource limits of one load.
type loadLimits struct {
	valueSize int
	declared  int
	memory    uint64
	cpuTime   time.Duration
}

var defaultLimits = loadLimits{maxValue, maxDeclared, maxMemory, maxCPUTime}

// A budget enforces the resource limits of one load.
type budget struct {
	log *problemLog

	limits           loadLimits
	interrupt        <-chan struct{}              // Options.Interrupt
	position         atomic.Pointer[loadPosition] // read by runWithLimits
	isHashing        atomic.Bool                  // set while hashing a file, which may have any size; maxCPUTime does not apply
	declarationCount int                          // number of glyphs, instances and modules
	isOverLimit      bool                         // declarationCount is over its limit, and the error is recorded
	fits             funcs.RecentCalls[bool]      // whether the last large values are within the limit
}

func newBudget(o *Options, log *problemLog) *budget {
	return &budget{log: log, limits: cmp.Or(o.limits, defaultLimits), interrupt: o.Interrupt}
}

// A loadPosition is the expression that a load is evaluating, or the input that it is parsing.
type loadPosition struct {
	at    hcl.Range
	file  *hcl.File
	input string // like "variables prod.json"; "" for an expression
}

// setPosition records the position being evaluated, for runWithLimits. file may be nil.
func (b *budget) setPosition(place hcl.Range, file *hcl.File) {
	b.position.Store(&loadPosition{at: place, file: file})
}

// setInput records the input being parsed, for runWithLimits.
func (b *budget) setInput(role, name string) {
	b.position.Store(&loadPosition{input: role + " " + name})
}

// ReadWithinLimits calls read with the limits of a load on memory and time. A refusal names the input by role and name.
func ReadWithinLimits(role, name string, read func() error) error {
	b := &budget{limits: defaultLimits}
	b.setInput(role, name)
	return b.runWithLimits(read)
}

func cpuTimeUsed() time.Duration {
	var used syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &used) != nil {
		return 0
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// runWithLimits calls load, and fails if it exceeds the memory or time limit. Evaluation cannot be cancelled, so an
// abandoned load keeps running until the process exits, and the loader must not be reused.
func (b *budget) runWithLimits(load func() error) error {
	done := make(chan error, 1)
	go func() { done <- load() }()
	const every = 20 * time.Millisecond
	tick := time.NewTicker(every)
	defer tick.Stop()
	var limit uint64       // heap limit; set at the first tick, so that short loads skip the costly ReadMemStats
	var mappedLimit uint64 // set with limit; memory that was mapped before the load is no reason to refuse
	var last *loadPosition
	since := cpuTimeUsed() // processor time at which the position last changed
	for {
		select {
		case err := <-done:
			return err
		case <-b.interrupt:
			return context.Canceled
		case <-tick.C:
		}
		if limit == 0 {
			limit, mappedLimit = heapSize()+b.limits.memory, max(maxMappedMemory(), mappedMemory())
		}
		now := b.position.Load()
		if now != last || b.isHashing.Load() {
			last, since = now, cpuTimeUsed()
		}
		switch {
		case mappedMemory() > mappedLimit:
			return now.limitError(fmt.Sprintf("more than %d MiB of memory, which is 2/3 of ulimit -d", maxMappedMemory()>>20), "use a smaller one, or raise ulimit -d")
		case heapSize() > limit && liveHeapSize() > limit:
			return now.limitError(fmt.Sprintf("more than %d MiB of memory", b.limits.memory>>20), "use a smaller one")
		case cpuTimeUsed()-since > b.limits.cpuTime:
			return now.limitError(fmt.Sprintf("more than %s", b.limits.cpuTime), "use a smaller one")
		}
	}
}

func heapSize() uint64 {
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	return memory.HeapAlloc
}

// liveHeapSize returns the heap's size after a garbage collection.
func liveHeapSize() uint64 {
	runtime.GC()
	return heapSize()
}

// limitError returns the error for a limit that was exceeded at this position. next is the step for the user. m may be nil.
func (m *loadPosition) limitError(amount, next string) error {
	switch {
	case m == nil:
		return phrases.WithHint("load the scroll: it takes "+amount, next)
	case m.input != "":
		return phrases.WithHint("read "+m.input+": it takes "+amount, next)
	}
	d := &hcl.Diagnostic{
		Severity: hcl.DiagError, Summary: "Expression takes too much time or memory", Subject: &m.at,
		Detail: fmt.Sprintf("Computing this takes %s. Look for nested loops, and for values that double. If an input is that large, %s.", amount, next),
	}
	all := &Diagnostics{All: hcl.Diagnostics{d}, Files: map[string]*hcl.File{}}
	if m.file != nil {
		all.Files[m.at.Filename] = m.file
	}
	return all
}

// checkValueSize reports whether value is within the size limit, and records an error if not.
func (b *budget) checkValueSize(value cty.Value, at hcl.Range) bool {
	if b.fits.About(value, func() bool { return subtractSize(value, b.limits.valueSize) >= 0 }) {
		return true
	}
	b.log.fail("Value is too large", fmt.Sprintf("With all that is in it, it takes more than %d MiB. A large file is better named by a file's source.", b.limits.valueSize>>20), at)
	return false
}

// subtractSize subtracts the size of v from left. It stops as soon as the result is negative.
func subtractSize(v cty.Value, left int) int {
	if left -= valueCost; left < 0 {
		return left
	}
	v, _ = v.Unmark()
	t := v.Type()
	switch {
	case v.IsNull() || !v.IsKnown():
	case t == cty.String:
		left -= len(v.AsString())
	case t.IsCollectionType() || t.IsTupleType() || t.IsObjectType():
		for it := v.ElementIterator(); it.Next() && left >= 0; {
			_, element := it.Element()
			left = subtractSize(element, left)
		}
	}
	return left
}

// countDeclared counts n more glyphs or instances, and reports whether the total is still within the limit.
func (b *budget) countDeclared(n int, at hcl.Range) bool {
	if b.declarationCount += n; b.declarationCount <= b.limits.declared {
		return true
	}
	if !b.isOverLimit {
		b.isOverLimit = true
		b.log.fail("Scroll has too many glyphs", fmt.Sprintf("With these, there are more than %d glyphs and instances in the scroll. Split the scroll, or copy many files with one archive.", b.limits.declared), at)
	}
	return false
}
