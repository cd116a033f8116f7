package systemd

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// Newer versions of systemd keep a timer's last run in memory over a restart, and only a stamp replaces that time. So a timer
// without a stamp is made persistent for one restart, by a drop-in that also keeps its old calendar (docs/design/safe-defaults.md).

// stampDropIn returns the path of the drop-in that makes a timer persistent. The name sorts after the timer's own drop-ins.
func (m *Manager) stampDropIn(timer string) string {
	dir := runDir
	if m != System {
		dir = m.runtimeDir() + "/systemd/user"
	}
	return dir + "/" + timer + ".d/zzzz-golem-stamp.conf"
}

// replaceLastRuns makes timers without a stamp count from now. The caller's daemon-reload gives them their own settings back.
func (m *Manager) replaceLastRuns(ctx context.Context, w *port.World, timers []*loadedTimer) (err error) {
	if len(timers) == 0 {
		return nil
	}
	for _, t := range timers {
		text := "[Timer]\nPersistent=true\nOnCalendar=\nOnCalendar=" + strings.Join(t.calendars, "\nOnCalendar=") + "\n"
		err = errors.Join(err, m.writeFile(ctx, w, m.stampDropIn(t.id), text))
	}
	if err == nil {
		err = m.Change(ctx, w, "daemon-reload")
	}
	for _, t := range timers {
		err = errors.Join(err, m.removeStampDropIn(ctx, w, t.id))
	}
	for _, t := range timers {
		if err == nil {
			err = m.restartWithStamp(ctx, w, t.id)
		}
	}
	if err != nil {
		return fmt.Errorf("have the timers of %s wait for their new schedules: %w", m, err)
	}
	return nil
}

// restartWithStamp restarts a timer with a stamp of now, and removes that stamp again.
func (m *Manager) restartWithStamp(ctx context.Context, w *port.World, timer string) error {
	if err := m.writeFile(ctx, w, m.stampOf(timer), ""); err != nil {
		return err
	}
	return errors.Join(m.restartTimer(ctx, w, timer), m.changeFile(ctx, w, "", "rm", "-f", "--", m.stampOf(timer)))
}

// writeFile writes a stamp or a drop-in as the manager's user, and creates the missing directories.
func (m *Manager) writeFile(ctx context.Context, w *port.World, file, text string) error {
	if err := m.changeFile(ctx, w, "", "mkdir", "-p", "--", path.Dir(file)); err != nil {
		return err
	}
	return m.changeFile(ctx, w, text, "tee", "--", file)
}

// removeStampDropIn removes a timer's drop-in if it exists, and its directory if that is then empty.
func (m *Manager) removeStampDropIn(ctx context.Context, w *port.World, timer string) error {
	dropIn := m.stampDropIn(timer)
	if n, err := w.Lstat(dropIn); err != nil || n.Type != host.File {
		return nil //nolint:nilerr // golem has written no file at a path that it cannot look up
	}
	if err := m.changeFile(ctx, w, "", "rm", "-f", "--", dropIn); err != nil {
		return err
	}
	return m.changeFile(ctx, w, "", "rmdir", "--ignore-fail-on-non-empty", "--", path.Dir(dropIn))
}
