package systemd

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// A UserManager is the systemd of one user. golem talks to it as that user, so it changes the home only with the user's rights.
type UserManager struct {
	Name string
	UID  int
	Home string
	As   *host.Credentials // nil for golem's own user
}

// UserUnitOf returns the system's unit that runs a user's systemd.
func UserUnitOf(uid int) string { return fmt.Sprintf("user@%d.service", uid) }

func (m *UserManager) runtimeDir() string { return fmt.Sprint("/run/user/", m.UID) }

// Dir returns where the user's unit files and links lie.
func (m *UserManager) Dir() string { return path.Join(m.Home, ".config/systemd/user") }

// Runs reports whether the user's systemd runs.
func (m *UserManager) Runs(ctx context.Context, w *port.World) (bool, error) {
	u, err := Find(ctx, w, UserUnitOf(m.UID))
	return err == nil && u.Running(), err
}

func (m *UserManager) command(args ...string) host.Command {
	return host.Command{
		Argv: append([]string{"systemctl", "--user", "--no-ask-password", "--no-pager"}, args...), As: m.As, Dir: "/", Timeout: host.QueryTimeout,
		Env:   []string{"XDG_RUNTIME_DIR=" + m.runtimeDir(), "HOME=" + m.Home},
		Unset: []string{"DBUS_SESSION_BUS_ADDRESS", "XDG_CONFIG_HOME", "XDG_DATA_HOME"},
	}
}

// Show asks about a unit. Its File is as the disk has it now.
func (m *UserManager) Show(ctx context.Context, w *port.World, name string) (*Unit, error) {
	out, err := Systemctl(ctx, w.Host, m.command("show", "--property="+strings.Join(properties, ","), "--", name))
	if err != nil {
		return nil, fmt.Errorf("ask the systemd of %s about %s: %w", m.Name, name, err)
	}
	u := readUnit(name, string(out.Stdout))
	out, err = Systemctl(ctx, w.Host, m.command("is-enabled", "--", name))
	if failed, ran := errors.AsType[*host.CommandError](err); err != nil && (!ran || failed.Code < 0) { // it also fails for "disabled"
		return nil, fmt.Errorf("ask the systemd of %s about %s: %w", m.Name, name, err)
	}
	if u.File = strings.TrimSpace(string(out.Stdout)); u.File == "not-found" {
		u.File = ""
	}
	return u, nil
}

// Also returns the units that are enabled together with one.
func (m *UserManager) Also(ctx context.Context, w *port.World, name string) ([]string, error) {
	out, err := Systemctl(ctx, w.Host, m.command("cat", "--", name))
	if err != nil {
		return nil, fmt.Errorf("read %s of %s: %w", name, m.Name, err)
	}
	var also []string
	for line := range strings.Lines(string(out.Stdout)) {
		if key, value, ok := strings.Cut(line, "="); ok && strings.TrimSpace(key) == "Also" {
			also = append(also, strings.Fields(value)...)
		}
	}
	return also, nil
}

// Change has the user's systemd change something.
func (m *UserManager) Change(ctx context.Context, w *port.World, args ...string) error {
	c := m.command(args...)
	c.Changes, c.Timeout = true, w.Timeout
	_, err := Systemctl(ctx, w.Host, c)
	if saysOneOf(err, refused) {
		return &finalError{err}
	}
	return err
}

// Act starts, restarts or reloads a unit, and watches it until it has stayed up for a while.
func (m *UserManager) Act(ctx context.Context, w *port.World, verb, name string) error {
	if err := m.Change(ctx, w, verb, "--", name); err != nil {
		return m.explain(ctx, w, verb, name, err)
	}
	first, err := m.Show(ctx, w, name)
	for u, waited := first, time.Duration(0); err == nil; u, err = m.Show(ctx, w, name) {
		if why := WhyDown(u, first.Restarts); why != "" {
			return m.explain(ctx, w, verb, name, errors.New(why))
		}
		if u.Suffix() != "service" || u.Sub == "exited" || waited >= w.UpTime {
			return nil
		}
		if err := pause(ctx, w, &waited, w.UpTime); err != nil {
			return err
		}
	}
	return err
}

// explain is Explain for a user's unit.
func (m *UserManager) explain(ctx context.Context, w *port.World, verb, name string, cause error) error {
	e := &Error{Verb: verb, Unit: name + " of " + m.Name, Err: cause}
	if u, err := m.Show(ctx, w, name); err == nil {
		e.Result = resultText(u)
	}
	out, err := w.Host.Run(ctx, host.QueryTimeout, "journalctl", fmt.Sprintf("--lines=%d", logLines), "--no-pager", "--output=cat", "--quiet",
		fmt.Sprint("_UID=", m.UID), "_SYSTEMD_USER_UNIT="+name, "+", fmt.Sprint("_UID=", m.UID), "USER_UNIT="+name)
	if e.Lines = host.LastLines(string(out.Stdout)); err != nil {
		e.Lines = []string{"(its log cannot be read: " + err.Error() + ")"}
	}
	return e
}

// Links reads the links in the user's directory of units.
func (m *UserManager) Links(h *host.Host) (*LinkSet, error) {
	all := &LinkSet{links: map[string]host.Node{}, dirs: map[string]host.Node{}}
	return all, all.read(h, m.Dir(), true)
}
