package systemd

import (
	"fmt"
	"slices"

	"golem/reconcilers/host"
)

// A Manager is an instance of systemd: System, or a user's. For a user, systemctl runs as that user, so it changes the
// home directory only with the user's permissions.
type Manager struct {
	User string            `json:"User"` // the login name; "" for System
	UID  int               `json:"UID"`
	Home string            `json:"Home"`
	As   *host.Credentials `json:"As"` // nil for golem's own user
	// Offline reports that a user's systemd does not run. Then systemctl itself reads and changes the links of units.
	Offline bool `json:"Offline"`
}

// System is the system's own systemd. The functions of this package that take no Manager talk to it.
var System = &Manager{}

// String names the systemd in a message.
func (m *Manager) String() string {
	if m == System {
		return "systemd"
	}
	return "the systemd of " + m.User
}

// Label names units in a message: "web.service", or "web.service of ada".
func (m *Manager) Label(units string) string {
	if m == System {
		return units
	}
	return units + " of " + m.User
}

// command returns a call of systemctl in the manager's scope.
func (m *Manager) command(args ...string) host.Command {
	c := host.Command{Argv: slices.Concat([]string{"systemctl"}, args), Timeout: host.QueryTimeout}
	if m != System {
		c.Argv, c.As, c.Dir = slices.Insert(c.Argv, 1, "--user"), m.As, "/"
		c.Env = []string{"XDG_RUNTIME_DIR=" + m.runtimeDir(), "HOME=" + m.Home}
		c.Unset = []string{"DBUS_SESSION_BUS_ADDRESS", "XDG_CONFIG_HOME", "XDG_DATA_HOME"}
	}
	if m.Offline {
		c.Env = append(c.Env, "SYSTEMD_OFFLINE=1")
	}
	return c
}

// logMatches returns the arguments with which journalctl selects a unit's log.
func (m *Manager) logMatches(id string) []string {
	if m == System {
		return []string{"--unit=" + id}
	}
	uid := fmt.Sprint("_UID=", m.UID)
	return []string{uid, "_SYSTEMD_USER_UNIT=" + id, "+", uid, "USER_UNIT=" + id}
}
