package systemd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// systemd counts a calendar from the timer's last run. It has that time in memory, and for a persistent timer also in a stamp
// file. So a new calendar that names a time between the last run and now starts the job at once, as if it had been missed.

// StampOf returns the file whose time is the last run of a persistent system timer (systemd.timer(5)).
func StampOf(timer string) string { return "/var/lib/systemd/timers/stamp-" + timer }

// RenewStamp makes a system timer count from now at its next start. A timer without a stamp does that anyway.
func RenewStamp(w *port.World, timer string) error {
	at, err := w.Resolve(StampOf(timer), false)
	if err != nil {
		return err
	}
	if n, err := w.Lstat(at.Real); err != nil || n.Type != host.File {
		return err
	}
	dir, name := host.Split(at.Real)
	fd, err := w.Dirs.Fd(dir)
	if err == nil {
		err = w.Host.MayChange("utimes", at.Real)
	}
	if err == nil {
		err = unix.UtimesNanoAt(fd, name, nil, unix.AT_SYMLINK_NOFOLLOW)
	}
	return host.Wrap(err, "set the time of", at.Real)
}

// renewStamp is RenewStamp for any manager. A user's stamp is changed with only that user's permissions.
func (m *Manager) renewStamp(ctx context.Context, w *port.World, timer string) error {
	if m == System {
		return RenewStamp(w, timer)
	}
	stamp := m.Home + "/.local/share/systemd/timers/stamp-" + timer
	_, err := w.Host.Do(ctx, host.Command{Argv: []string{"touch", "-c", "--", stamp}, As: m.As, Dir: "/", Changes: true, Timeout: w.Timeout})
	return err
}

// holdRescheduledJobs is called before a daemon-reload. It makes each running timer that is about to get a new calendar count
// from now. The timer is restarted with its old settings, and not stopped, so that a crash cannot leave it off.
func (m *Manager) holdRescheduledJobs(ctx context.Context, w *port.World, timers []*Unit) error {
	for _, u := range timers {
		if !u.Running() || u.RefuseStart || u.RefuseStop {
			continue
		}
		isRescheduled, err := m.getsNewCalendar(ctx, w.Host, u.ID)
		if err == nil && isRescheduled {
			if err = m.renewStamp(ctx, w, u.ID); err == nil {
				err = m.ChangeHost(ctx, w.Host, w.Timeout, "try-restart", "--", u.ID)
			}
		}
		if err != nil {
			return fmt.Errorf("have %s wait for its new schedule: %w", m.Label(u.ID), err)
		}
	}
	return nil
}

var (
	loadedCalendar     = pattern.Of(`(?m)^TimersCalendar=\{ OnCalendar=(.*) ; next_elapse=`)
	loadedTimeFromBoot = pattern.Of(`(?m)^TimersMonotonic=\{ On(Boot|Startup)USec=`)
	writtenCalendar    = pattern.Of(`(?m)^[ \t]*OnCalendar[ \t]*=(.*)$`)
	normalizedCalendar = pattern.Of(`Normalized form: (.*)`)
)

// getsNewCalendar reports whether a timer's files have a calendar that systemd has not loaded. It is false for a timer
// with OnBootSec or OnStartupSec, whose restart would itself run the job.
func (m *Manager) getsNewCalendar(ctx context.Context, h *host.Host, timer string) (bool, error) {
	out, err := m.query(ctx, h, "show", "--no-pager", "--property=TimersCalendar,TimersMonotonic", "--", timer)
	if err != nil {
		return false, err
	}
	var loaded []string
	for _, match := range loadedCalendar().FindAllStringSubmatch(string(out.Stdout), -1) {
		loaded = append(loaded, match[1])
	}
	if len(loaded) == 0 || loadedTimeFromBoot().Match(out.Stdout) {
		return false, nil
	}
	out, err = m.query(ctx, h, "cat", "--no-pager", "--", timer)
	if err != nil && !errors.As(err, new(*host.CommandError)) { // cat fails for a file that is gone
		return false, err
	}
	for _, calendar := range calendarsIn(string(out.Stdout)) {
		normalized, err := normalizeCalendar(ctx, h, calendar)
		if err != nil || !slices.Contains(loaded, normalized) {
			return err == nil, err
		}
	}
	return false, nil
}

// calendarsIn returns the values of OnCalendar that count in a timer's file and its drop-ins.
func calendarsIn(text string) (calendars []string) {
	for _, match := range writtenCalendar().FindAllStringSubmatch(text, -1) {
		if value := strings.TrimSpace(match[1]); value == "" {
			calendars = nil
		} else {
			calendars = append(calendars, value)
		}
	}
	return calendars
}

// normalizeCalendar returns a calendar as systemctl show prints it, or unchanged if systemd-analyze cannot read it.
func normalizeCalendar(ctx context.Context, h *host.Host, calendar string) (string, error) {
	out, err := h.Query(ctx, host.QueryTimeout, "systemd-analyze", "calendar", "--", calendar)
	if match := normalizedCalendar().FindSubmatch(out.Stdout); match != nil {
		return string(match[1]), nil
	}
	if errors.As(err, new(*host.CommandError)) {
		return calendar, nil
	}
	return calendar, err
}
