// Package packages tests the kinds apt and repository on booted hosts, with the real apt and dpkg.
//
// The twin law (twin_test.go) gives two hosts the same drawn life, and runs golem on one of them. GOLEM_SHRINK=1 shrinks a life
// that fails. Save that life in e2e/testdata/lives, and make test-hosts replays it.
package packages

import (
	"testing"

	"golem/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
