package passwd

import (
	"strconv"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
)

// An ID is the number of a user, or of a group.
type ID struct {
	Group  bool
	Number int
}

// A Process is a running process with the accounts that it runs as.
type Process struct {
	PID  int
	Name string
	// Unit is the systemd service of the process, or "".
	Unit   string
	Zombie bool
	// IDs lists all uids and gids of the process. The real uid comes first.
	IDs []ID
}

// Processes lists the running processes, sorted by pid. It skips processes that exit meanwhile, and processes in containers,
// whose ids refer to the container's accounts. In a chroot, it also skips the processes outside.
func Processes(h *host.Host) (all []Process) {
	running, _ := proc.All(h.Root) // processes that golem may not list count as none
	for _, one := range running {
		isOutside := h.IsAhead() && !one.SharesRoot()
		if status := one.Read("status"); status != "" && !one.IsInContainer() && !isOutside {
			p := parseStatus(status)
			p.PID, p.Unit = one.PID, one.Service()
			all = append(all, p)
		}
	}
	return all
}

// parseStatus reads the text of /proc/PID/status.
func parseStatus(text string) (p Process) {
	for line := range strings.Lines(text) {
		field, value, _ := strings.Cut(line, ":")
		switch field {
		case "Name":
			p.Name = strings.TrimSpace(value)
		case "State":
			p.Zombie = strings.HasPrefix(strings.TrimSpace(value), "Z")
		case "Uid", "Gid", "Groups":
			for word := range strings.FieldsSeq(value) {
				if n, err := strconv.Atoi(word); err == nil {
					p.IDs = append(p.IDs, ID{Group: field != "Uid", Number: n})
				}
			}
		}
	}
	return p
}
