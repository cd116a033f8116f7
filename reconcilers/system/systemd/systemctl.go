package systemd

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/confine"
)

// Systemctl runs systemctl, and retries if systemd drops the connection, as during daemon-reexec. So a command may run twice.
func Systemctl(ctx context.Context, h *host.Host, c host.Command) (host.Output, error) {
	if c.Changes {
		ctx = context.WithoutCancel(ctx) // an interrupt lets the current step finish
	}
	if !h.IsUp() {
		return confine.Run(h, offline(h, c), func(c host.Command) (host.Output, error) { return h.Do(ctx, c) })
	}
	for waited := time.Duration(0); ; waited += LookEvery {
		out, err := h.Do(ctx, c)
		if !messageContains(err, dropped) || waited >= ChangeTime {
			return out, err
		}
		if waitErr := h.Wait(ctx, LookEvery); waitErr != nil {
			return out, err
		}
	}
}

// dropped are systemctl's messages for a lost connection to systemd.
var dropped = []string{
	"Connection reset by peer", "Transport endpoint is not connected", "disconnected from message bus without replying",
	"D-Bus connection terminated", "Broken pipe", "Failed to connect to bus: Connection refused",
	"via local transport: Connection refused", // since systemd 257
}

// refused are the messages of refusals that a retry cannot fix.
var refused = []string{
	" is masked", " not found.", " does not exist", " already exists", "bad unit file setting", "failed to load properly",
	"may be requested by dependency only", "is not applicable for unit",
}

// messageContains reports whether err is a command's failure whose message contains any of the words.
func messageContains(err error, words []string) bool {
	var failed *host.CommandError
	return errors.As(err, &failed) && slices.ContainsFunc(words, func(word string) bool { return strings.Contains(failed.Message, word) })
}

// Query runs a read-only systemctl command.
func Query(ctx context.Context, h *host.Host, args ...string) (host.Output, error) {
	return System.query(ctx, h, args...)
}

func (m *Manager) query(ctx context.Context, h *host.Host, args ...string) (host.Output, error) {
	return Systemctl(ctx, h, m.command(args...))
}

// Change runs a systemctl command that changes system units, and clears the cached units.
func Change(ctx context.Context, w *port.World, args ...string) error {
	return System.Change(ctx, w, args...)
}

// Change runs a systemctl command that changes the host, and clears the cached units. It stops or restarts a unit only
// as the unit's Verdict allows; see permit.
func (m *Manager) Change(ctx context.Context, w *port.World, args ...string) error {
	defer Invalidate(w)
	c := parseCall(args)
	if c == nil {
		return m.changeObserved(ctx, w, args)
	}
	finishing := context.WithoutCancel(ctx) // an interrupt lets the current step finish
	err := m.permit(finishing, w, c)
	if err == nil && len(c.units) > 0 {
		err = m.changeObserved(ctx, w, c.args())
	}
	if err != nil {
		return err
	}
	return m.noteRefusals(finishing, w, c)
}

func (m *Manager) changeObserved(ctx context.Context, w *port.World, args []string) error {
	observers := m.recordAction(w.Host, args)
	err := m.ChangeHost(ctx, w.Host, w.Timeout, args...)
	for _, done := range observers {
		done(err)
	}
	return err
}

// ChangeHost runs a systemctl command that changes the host, and clears no cache. It finishes even if ctx is canceled.
// On a host that is not booted, it changes only links. It asks for no Verdict, so use it only for golem's own units.
func (m *Manager) ChangeHost(ctx context.Context, h *host.Host, timeout time.Duration, args ...string) error {
	if !h.IsUp() && !slices.Contains(linkVerbs, args[0]) {
		return nil
	}
	c := m.command(append([]string{"--no-ask-password"}, args...)...)
	c.Changes, c.Timeout = true, timeout
	_, err := Systemctl(ctx, h, c)
	if messageContains(err, refused) {
		return &finalError{err}
	}
	return err
}

// Final marks an error as one that a retry cannot fix.
func Final(err error) error { return &finalError{err} }

// A finalError is an error that a retry cannot fix.
type finalError struct{ error }

func (e *finalError) Unwrap() error { return e.error }

func (e *finalError) Retryable() bool { return false }

// golem polls a unit that is starting or stopping every LookEvery, for at most ChangeTime.
const (
	ChangeTime = 10 * time.Second
	LookEvery  = 250 * time.Millisecond
)
