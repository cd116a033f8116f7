// Package pattern compiles regular expressions on first use. Most runs of golem use few of them, and compiling them all
// took a fifth of golem's startup time.
package pattern

import (
	"regexp"
	"sync/atomic"
)

// Of returns a function that compiles the regular expression on first use. It panics then if the expression is invalid.
func Of(expression string) func() *regexp.Regexp {
	var compiled atomic.Pointer[regexp.Regexp] // sync.OnceValue would allocate twice as much at startup
	return func() *regexp.Regexp {
		if compiled.Load() == nil {
			compiled.CompareAndSwap(nil, regexp.MustCompile(expression))
		}
		return compiled.Load()
	}
}
