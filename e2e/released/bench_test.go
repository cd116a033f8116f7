package released

import (
	"testing"

	"golem/e2e/internal/machine"
)

// BenchmarkBuildOfRelease gives e2e/bench the binary that it compares golem with.
func BenchmarkBuildOfRelease(b *testing.B) {
	b.Log("released golem: " + machine.ReleasedGolem(b, "30cfcca3"))
}
