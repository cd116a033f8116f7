package released

import (
	"testing"

	"golem/e2e/internal/machine"
)

// BenchmarkBuildOfRelease gives e2e/bench the binaries that it compares golem with.
func BenchmarkBuildOfRelease(b *testing.B) {
	for _, commit := range []string{"30cfcca3", "59baf30f", "914d66eb", "552d565e"} {
		b.Run(commit, func(b *testing.B) { b.Log("released golem: " + machine.ReleasedGolem(b, commit)) })
	}
}
