// Package parallel spreads the reading of many files over the host's processors.
package parallel

import (
	"cmp"
	"runtime"
	"sync"
)

const (
	chunkSize  = 16
	maxWorkers = 8
)

// Chunks divides the indexes below n into ranges, and calls do for several ranges at once. It returns the error of the
// first range that has one.
func Chunks(n int, do func(from, to int) error) error {
	if n <= chunkSize {
		return do(0, n)
	}
	errs := make([]error, (n+chunkSize-1)/chunkSize)
	chunks := make(chan int, len(errs))
	for i := range errs {
		chunks <- i
	}
	close(chunks)
	var workers sync.WaitGroup
	for range min(runtime.GOMAXPROCS(0), maxWorkers) {
		workers.Go(func() {
			for i := range chunks {
				errs[i] = do(i*chunkSize, min((i+1)*chunkSize, n))
			}
		})
	}
	workers.Wait()
	return cmp.Or(errs...)
}
