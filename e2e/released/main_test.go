// Package released continues from the trees and journals that released golems left in ../testdata/released.
package released

import (
	"testing"

	"golem/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
