// Package pattern has regular expressions that are compiled when they are first used. Most runs of golem
// use few of them, and to compile them all took a fifth of the time in which golem starts.
package pattern

import (
	"regexp"
	"sync/atomic"
)

// Of returns a function that compiles the regular expression on first use. It panics then if the expression is invalid.
func Of(expression string) func() *regexp.Regexp {
	var compiled atomic.Pointer[regexp.Regexp] // sync.OnceValue allocates twice as much, at each start
	return func() *regexp.Regexp {
		if compiled.Load() == nil {
			compiled.CompareAndSwap(nil, regexp.MustCompile(expression))
		}
		return compiled.Load()
	}
}
