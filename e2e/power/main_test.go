// Package power cuts the power of booted hosts whose disks are loop devices.
//
// bootOnDisks puts /, the journal and /data on ext4 images, and a copy of those is the host after a cut. The tests cut after the
// apply, change and destroy of some kinds. make soak takes all kinds, and also boots from a cut at every step. For FAT, tests
// check the order of system calls.
package power

import (
	"testing"

	"golem/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
