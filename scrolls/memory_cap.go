package scrolls

import (
	"math"
	"runtime/metrics"
	"syscall"
)

// maxMappedMemory returns how much memory the process may map during a load: two thirds of ulimit -d. Go cannot recover
// from a failed allocation, so the last third is for the allocations between two checks, and for printing the refusal.
func maxMappedMemory() uint64 {
	var data syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_DATA, &data) != nil {
		return math.MaxUint64
	}
	return data.Cur / 3 * 2
}

// mappedMemory returns the memory that counts against ulimit -d. Go reuses mapped memory, but never unmaps any.
func mappedMemory() uint64 {
	total := []metrics.Sample{{Name: "/memory/classes/total:bytes"}}
	metrics.Read(total)
	return total[0].Value.Uint64()
}
