package checks

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// RebootInhibited returns an error if a program, like apt or a backup, holds a lock of systemd-inhibit(1) that blocks a shutdown.
// systemctl reboot ignores such locks for root, and with --check-inhibitors it would also refuse while anybody is logged in.
func RebootInhibited(ctx context.Context, h *host.Host) error {
	out, err := h.Do(ctx, host.Command{Timeout: time.Minute, Argv: []string{
		"busctl", "--auto-start=no", "--json=short", "call",
		"org.freedesktop.login1", "/org/freedesktop/login1", "org.freedesktop.login1.Manager", "ListInhibitors",
	}})
	if err != nil && hasStoredBlock(h) {
		return phrases.WrapWithHint(fmt.Errorf("reboot: a program blocks a shutdown, and logind does not say which: %w", err),
			"run the command again when that program has ended; see "+storedLocks)
	}
	if err != nil {
		return ctx.Err() // a host without logind or D-Bus can still reboot
	}
	var answer struct {
		Data [1][][4]string `json:"data"` // the uid and the pid follow these four fields
	}
	if err := json.Unmarshal(out.Stdout, &answer); err != nil {
		return fmt.Errorf("read logind's inhibitor locks: %w", err)
	}
	for _, lock := range answer.Data[0] {
		what, who, why, mode := lock[0], lock[1], lock[2], lock[3]
		if strings.Contains(what, "shutdown") && strings.HasPrefix(mode, "block") {
			return phrases.WithHint(fmt.Sprintf("reboot: %q blocks a shutdown: %q", who, why),
				"run the command again when that program has ended; see systemd-inhibit --list")
		}
	}
	return nil
}

// storedLocks is the directory where logind keeps a file and a *.ref pipe for each systemd-inhibit(1) lock. The format is
// undocumented, so golem prefers to ask logind.
const storedLocks = "/run/systemd/inhibit"

// hasStoredBlock reports whether logind's files have a lock that blocks a shutdown.
func hasStoredBlock(h *host.Host) bool {
	names, err := h.ReadDir(storedLocks)
	return err == nil && slices.ContainsFunc(names, func(name string) bool {
		if strings.HasSuffix(name, ".ref") {
			return false
		}
		lock, err := port.ReadFile(h, storedLocks+"/"+name)
		return err != nil || blocksShutdown().MatchString(lock) // an unreadable lock may block
	})
}

var blocksShutdown = pattern.Of(`(?m)^WHAT=.*shutdown.*\nMODE=block`)
