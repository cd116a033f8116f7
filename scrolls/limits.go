package scrolls

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"syscall"
	"time"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/internal/funcs"
)

// Resource limits for loading. Without them, a few lines with nested loops or doubling values could use all memory.
const (
	// maxSourceFile is the maximum size of an HCL file, in bytes.
	maxSourceFile = 64 << 20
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

// A loadPosition is the source position that a loader is working on.
type loadPosition struct {
	at   hcl.Range
	file *hcl.File
}

// setPosition records the position being evaluated, for runWithLimits.
func (l *loader) setPosition(place hcl.Range) {
	l.position.Store(&loadPosition{at: place, file: l.result.Files[place.Filename]})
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
func (l *loader) runWithLimits(load func() error) (*Scroll, error) {
	done := make(chan error, 1)
	go func() { done <- load() }()
	const every = 20 * time.Millisecond
	tick := time.NewTicker(every)
	defer tick.Stop()
	var limit uint64 // heap limit; set at the first tick, so that short loads skip the costly ReadMemStats
	var last *loadPosition
	since := cpuTimeUsed() // processor time at which the position last changed
	for {
		select {
		case err := <-done:
			return l.finish(err)
		case <-l.opts.Interrupt:
			return nil, context.Canceled
		case <-tick.C:
		}
		if limit == 0 {
			limit = heapSize() + l.limits.memory
		}
		now := l.position.Load()
		if now != last || l.isHashing.Load() {
			last, since = now, cpuTimeUsed()
		}
		switch {
		case heapSize() > limit && liveHeapSize() > limit:
			return nil, now.limitError(fmt.Sprintf("more than %d MiB of memory", l.limits.memory>>20))
		case cpuTimeUsed()-since > l.limits.cpuTime:
			return nil, now.limitError(fmt.Sprintf("more than %s", l.limits.cpuTime))
		}
	}
}

// finish returns the loaded scroll, or the errors of the load.
func (l *loader) finish(err error) (*Scroll, error) {
	switch {
	case err != nil:
		return nil, err
	case l.diags.HasErrors():
		return nil, &Diagnostics{All: append(dropRepeatedErrors(l.diags), asWarnings(l.finishWarnings())...), Files: l.result.Files}
	}
	l.result.Warnings = l.finishWarnings()
	l.result.Digest = l.digest.sum()
	l.result.inputs = l.listInputs()
	l.result.dropSyntaxTrees()
	return l.result, nil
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

// limitError returns the error for a limit that was exceeded at this position. m may be nil.
func (m *loadPosition) limitError(amount string) error {
	if m == nil {
		return errors.New("load the scroll: it takes " + amount)
	}
	d := &hcl.Diagnostic{
		Severity: hcl.DiagError, Summary: "Too much to compute", Subject: &m.at,
		Detail: fmt.Sprintf("Computing this takes %s. Look for nested loops, and for values that double.", amount),
	}
	all := &Diagnostics{All: hcl.Diagnostics{d}, Files: map[string]*hcl.File{}}
	if m.file != nil {
		all.Files[m.at.Filename] = m.file
	}
	return all
}

// checkValueSize reports whether value is within the size limit, and records an error if not.
func (l *loader) checkValueSize(value cty.Value, at hcl.Range) bool {
	if subtractSize(value, l.limits.valueSize) >= 0 {
		return true
	}
	l.fail("Value is too large", fmt.Sprintf("With all that is in it, it takes more than %d MiB. A large file is better named by a file's source.", l.limits.valueSize>>20), at)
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
func (l *loader) countDeclared(n int, at hcl.Range) bool {
	if l.declarationCount += n; l.declarationCount <= l.limits.declared {
		return true
	}
	if !l.isOverLimit {
		l.isOverLimit = true
		l.fail("Too much is declared", fmt.Sprintf("With these, there are more than %d glyphs and instances in the scroll.", l.limits.declared), at)
	}
	return false
}
