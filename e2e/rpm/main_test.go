// Package rpm tests golem on a host that dnf and rpm manage.
package rpm

import (
	"testing"

	"golem/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
