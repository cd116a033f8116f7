package machine_test

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestMain(m *testing.M) { harness.Main(m) }

func TestACommandThatAShutdownStopsEndsWithItsMachine(t *testing.T) {
	m := machine.Boot(t)
	m.Start("sh", "-c", "systemctl reboot; exec sleep infinity")
	m.AwaitReboot()
}
