// Package images tests golem on systems that are not booted: in a chroot, in a build, and at their first boot.
package images

import (
	"testing"

	"golem/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
