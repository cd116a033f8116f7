// Package host tests the harness of booted hosts, a host's name and address, and golem under sudo and in containers.
package host

import (
	"testing"

	"golem/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
