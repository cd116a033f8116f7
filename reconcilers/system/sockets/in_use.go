package sockets

import (
	"strconv"

	"golem/internal/pattern"
)

var (
	addressInUse = pattern.Of(`(?i)address (already )?in use|EADDRINUSE`)
	// portInLog matches "0.0.0.0:80", "[::]:80", "tcp :80" and "port 80", and no time of day.
	portInLog = pattern.Of(`(?i)(?:(?:\.\d+|\]|[\s:*]|localhost):|\bport )(\d{1,5})\b`)
)

// InUse reports whether a line of a log says that an address is in use, and returns the ports that such a line names.
func InUse(line string) (ports []int, isInUse bool) {
	if !addressInUse().MatchString(line) {
		return nil, false
	}
	for _, match := range portInLog().FindAllStringSubmatch(line, -1) {
		number, _ := strconv.Atoi(match[1]) // at most five digits
		ports = append(ports, number)
	}
	return ports, true
}
