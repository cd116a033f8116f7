package systemd

import (
	"fmt"
	"strconv"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/system/sockets"
	"golem/scrolls/pattern"
)

var (
	addressInUse = pattern.Of(`(?i)address (already )?in use|EADDRINUSE`)
	// portInLog matches "0.0.0.0:80", "[::]:80", "tcp :80" and "port 80", and no time of day.
	portInLog = pattern.Of(`(?i)(?:(?:\.\d+|\]|[\s:*]|localhost):|\bport )(\d{1,5})\b`)
)

// describeTakenPort names the program that has the port which a unit's log complains of. It returns "" if it finds none.
func describeTakenPort(h *host.Host, log []string) string {
	for _, line := range log {
		if !addressInUse().MatchString(line) {
			continue
		}
		for _, match := range portInLog().FindAllStringSubmatch(line, -1) {
			number, _ := strconv.Atoi(match[1]) // at most five digits
			for _, protocol := range []string{"tcp", "udp"} {
				p := sockets.Port{Number: number, Protocol: protocol}
				if by := sockets.ByProgram(h, p); by != "" {
					return fmt.Sprintf("port %s is in use%s", p, by)
				}
			}
		}
	}
	return ""
}
