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

// stampOf is StampOf for any manager.
func (m *Manager) stampOf(timer string) string {
	if m == System {
		return StampOf(timer)
	}
	return m.Home + "/.local/share/systemd/timers/stamp-" + timer
}

// renewStamp is RenewStamp for any manager.
func (m *Manager) renewStamp(ctx context.Context, w *port.World, timer string) error {
	if m == System {
		return RenewStamp(w, timer)
	}
	return m.changeFile(ctx, w, "", "touch", "-c", "--", m.stampOf(timer))
}

// changeFile runs a command that changes a stamp or a drop-in. For a user's systemd, the command runs as that user.
func (m *Manager) changeFile(ctx context.Context, w *port.World, input string, argv ...string) error {
	_, err := w.Host.Do(ctx, host.Command{Argv: argv, Stdin: []byte(input), As: m.As, Dir: "/", DefaultUmask: true, Changes: true, Timeout: w.Timeout})
	return err
}

// holdRescheduledJobs is called before a daemon-reload. It makes each running timer that is about to get a new calendar count
// from now. The timer is restarted with its old settings, and not stopped, so that a crash cannot leave it off.
func (m *Manager) holdRescheduledJobs(ctx context.Context, w *port.World, timers []*Unit) error {
	var stampless []*loadedTimer
	for _, u := range timers {
		if err := m.removeStampDropIn(ctx, w, u.ID); err != nil { // left by a crash
			return err
		}
		if !u.Running() || u.RefuseStart || u.RefuseStop {
			continue
		}
		t, err := m.rescheduled(ctx, w.Host, u.ID)
		switch {
		case t == nil:
		case t.hasRunWithoutStamp:
			stampless = append(stampless, t)
		default:
			if err = m.renewStamp(ctx, w, u.ID); err == nil {
				err = m.restartTimer(ctx, w, u.ID)
			}
		}
		if err != nil {
			return fmt.Errorf("have %s wait for its new schedule: %w", m.Label(u.ID), err)
		}
	}
	return m.replaceLastRuns(context.WithoutCancel(ctx), w, stampless)
}

// restartTimer restarts a timer if it runs. It first resets the timer's count of starts, or a few quick
// changes would reach systemd's start limit, and leave the timer off.
func (m *Manager) restartTimer(ctx context.Context, w *port.World, timer string) error {
	if err := m.clearStartLimit(ctx, w, timer); err != nil {
		return err
	}
	return m.ChangeHost(ctx, w.Host, w.Timeout, "try-restart", "--", timer)
}

// A loadedTimer is a timer as systemd has it before a daemon-reload.
type loadedTimer struct {
	id                 string
	calendars          []string
	hasRunWithoutStamp bool // the timer is not persistent, and its last run is in systemd's memory
}

var (
	loadedCalendar     = pattern.Of(`(?m)^TimersCalendar=\{ OnCalendar=(.*) ; next_elapse=`)
	loadedTimeFromBoot = pattern.Of(`(?m)^TimersMonotonic=\{ On(Boot|Startup)USec=`)
	writtenCalendar    = pattern.Of(`(?m)^[ \t]*OnCalendar[ \t]*=(.*)$`)
	normalizedCalendar = pattern.Of(`Normalized form: (.*)`)
)

// rescheduled returns a timer whose files have a calendar that systemd has not loaded, or nil. It is nil for a timer
// with OnBootSec or OnStartupSec, whose restart would itself run the job.
func (m *Manager) rescheduled(ctx context.Context, h *host.Host, timer string) (*loadedTimer, error) {
	out, err := m.query(ctx, h, "show", "--no-pager", "--property=TimersCalendar,TimersMonotonic,Persistent,LastTriggerUSec", "--", timer)
	if err != nil {
		return nil, err
	}
	values := readProperties(string(out.Stdout))
	hasRun := values["LastTriggerUSec"] != "" && values["LastTriggerUSec"] != "n/a"
	t := &loadedTimer{id: timer, hasRunWithoutStamp: hasRun && values["Persistent"] == "no"}
	for _, match := range loadedCalendar().FindAllStringSubmatch(string(out.Stdout), -1) {
		t.calendars = append(t.calendars, match[1])
	}
	if len(t.calendars) == 0 || loadedTimeFromBoot().Match(out.Stdout) {
		return nil, nil
	}
	out, err = m.query(ctx, h, "cat", "--no-pager", "--", timer)
	if err != nil && !errors.As(err, new(*host.CommandError)) { // cat fails for a file that is gone
		return nil, err
	}
	for _, calendar := range calendarsIn(string(out.Stdout)) {
		normalized, err := normalizeCalendar(ctx, h, calendar)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(t.calendars, normalized) {
			return t, nil
		}
	}
	return nil, nil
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
