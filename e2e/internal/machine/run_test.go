package machine

import (
	"testing"

	"golem/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

func TestACommandThatAShutdownStopsEndsWithItsMachine(t *testing.T) {
	m := Boot(t)
	m.Start("sh", "-c", "systemctl reboot; exec sleep infinity")
	m.AwaitReboot()
}
