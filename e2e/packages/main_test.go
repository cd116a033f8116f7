// Package packages tests the kinds apt and repository on booted hosts, with the real apt and dpkg.
package packages

import (
	"testing"

	"golem/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
