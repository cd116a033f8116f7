// Package fleet tests --on: on file trees behind a stand-in for ssh, and on booted hosts.
package fleet

import (
	"testing"

	"golem/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
