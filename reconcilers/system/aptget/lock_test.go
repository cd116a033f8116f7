package aptget

import (
	"errors"
	"testing"

	"golem/reconcilers/host"
)

// What apt says to an ordinary user sounds like a lock, and no waiting helps.
func TestAPermissionErrorIsNotReportedAsAHeldLock(t *testing.T) {
	out := host.Output{Stderr: []byte("E: Could not open lock file /var/lib/dpkg/lock-frontend - open (13: Permission denied)\n" +
		"E: Unable to acquire the dpkg frontend lock (/var/lib/dpkg/lock-frontend), are you root?\n")}
	if err := lockedOut(&host.Host{UID: 1000, Root: t.TempDir()}, out); !errors.As(err, new(*NotRootError)) {
		t.Errorf("it says %v", err)
	}
}
