package capture

import (
	"fmt"

	"golem/reconcilers/host/linux"
)

// withheld lists the capabilities with which a command could change the host despite the overlays.
var withheld = []int{
	linux.CAP_SYS_ADMIN, linux.CAP_MKNOD, linux.CAP_SYS_MODULE, linux.CAP_SYS_RAWIO, linux.CAP_SYS_TIME, linux.CAP_NET_ADMIN,
	linux.CAP_SYS_BOOT, linux.CAP_SYSLOG, linux.CAP_MAC_ADMIN, linux.CAP_MAC_OVERRIDE, linux.CAP_AUDIT_CONTROL, linux.CAP_WAKE_ALARM,
	linux.CAP_BPF, linux.CAP_PERFMON,
}

// limit drops the withheld capabilities for all processes that this thread starts. The thread itself keeps them.
func limit() error {
	for _, one := range withheld {
		known, err := linux.PrctlRetInt(linux.PR_CAPBSET_READ, uintptr(one), 0, 0, 0)
		if err != nil || known == 0 {
			continue // the kernel lacks this capability, or it was already dropped
		}
		if err := linux.Prctl(linux.PR_CAPBSET_DROP, uintptr(one), 0, 0, 0); err != nil {
			return fmt.Errorf("let go of a capability: %w", err)
		}
	}
	_ = linux.Prctl(linux.PR_CAP_AMBIENT, linux.PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0) // fails before Linux 4.3, which has no ambient set
	head := linux.CapUserHeader{Version: linux.LINUX_CAPABILITY_VERSION_3}
	var data [2]linux.CapUserData
	if err := linux.Capget(&head, &data[0]); err != nil {
		return fmt.Errorf("read capabilities: %w", err)
	}
	data[0].Inheritable, data[1].Inheritable = 0, 0
	if err := linux.Capset(&head, &data[0]); err != nil {
		return fmt.Errorf("let go of capabilities: %w", err)
	}
	return nil
}
