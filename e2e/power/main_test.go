// Package power cuts the power of booted hosts whose disks are loop devices.
package power

import (
	"testing"

	"golem/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
