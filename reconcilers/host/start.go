package host

import (
	"context"
	"errors"
	"net"
	"strings"

	"golang.org/x/sys/unix"

	"golem/internal/pattern"
)

// Waiting shows a wait, like "for the network", in the progress display until ended is called.
func (h *Host) Waiting(what string) (ended func()) { return h.Doing("waiting " + what) }

// Doing shows a long task, like "restoring the files", in the progress display until ended is called.
func (h *Host) Doing(what string) (ended func()) {
	if h.Waits == nil {
		return func() {}
	}
	return h.Waits(what)
}

// Starting reports whether the host is still booting, so that a missing service or network may appear soon.
func (h *Host) Starting(ctx context.Context) bool {
	if !h.Systemd() {
		return false
	}
	out, err := h.Query(ctx, QueryTimeout, "systemctl", "is-system-running") // it fails while the answer is not "running"
	if failed := new(CommandError); err != nil && !errors.As(err, &failed) {
		return false
	}
	state := strings.TrimSpace(string(out.Stdout))
	return state == "initializing" || state == "starting"
}

// noNetwork matches the network and DNS errors of the C library, the kernel, and Go's resolver (podman and docker).
var noNetwork = pattern.Of(`(?i)temporary failure (in name resolution|resolving)|could not resolve|` +
	`(network|host) is unreachable|no route to host|dial tcp: lookup `)

// LacksNetwork reports whether err means that the network is unreachable or a DNS lookup failed.
func LacksNetwork(err error) bool {
	for _, one := range []error{unix.ENETUNREACH, unix.EHOSTUNREACH, unix.ENETDOWN} {
		if errors.Is(err, one) {
			return true
		}
	}
	failed, ran := errors.AsType[*CommandError](err)
	_, unknown := errors.AsType[*net.DNSError](err)
	return unknown || ran && noNetwork().MatchString(failed.Message)
}
