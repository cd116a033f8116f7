package sshd

import (
	"context"
	"slices"
	"strconv"

	"golem/internal/pattern"
	"golem/reconcilers/host"
)

var printedVersion = pattern.Of(`OpenSSH_(\d+)\.(\d+)`)

// IsOlderThan reports whether a program of OpenSSH is installed, and older than a version.
func IsOlderThan(ctx context.Context, h *host.Host, program string, major, minor int) bool {
	out, _ := h.Query(ctx, host.QueryTimeout, program, "-V") // an old sshd fails, and names its version in the usage
	version := printedVersion().FindSubmatch(slices.Concat(out.Stdout, out.Stderr))
	if version == nil {
		return false
	}
	itsMajor, _ := strconv.Atoi(string(version[1])) // the pattern has only digits
	itsMinor, _ := strconv.Atoi(string(version[2]))
	return slices.Compare([]int{itsMajor, itsMinor}, []int{major, minor}) < 0
}
