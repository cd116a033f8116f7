// Package cli runs golem on file trees. Most of its tests are the scripts in ../testdata/script. A Go test does what a
// script cannot: a terminal, a signal at the right moment, memory, system calls.
package cli

import (
	"testing"

	"golem/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
