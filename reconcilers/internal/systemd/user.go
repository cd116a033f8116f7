package systemd

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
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

// LingerDir has a file for each user whose systemd runs without a login.
const LingerDir = "/var/lib/systemd/linger"

// UserRuntimeDirs has a directory for each user whose systemd may run, named by the user's number.
const UserRuntimeDirs = "/run/user"

func (m *UserManager) runtimeDir() string { return fmt.Sprint(UserRuntimeDirs, "/", m.UID) }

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

// FindAll asks about units with one question. Their File is as it was when the user's systemd last read them.
func (m *UserManager) FindAll(ctx context.Context, w *port.World, names ...string) (map[string]*Unit, error) {
	found := map[string]*Unit{}
	if len(names) == 0 {
		return found, nil
	}
	out, err := Systemctl(ctx, w.Host, m.command(append([]string{"show", "--property=" + strings.Join(properties, ","), "--"}, names...)...))
	if err != nil {
		return nil, fmt.Errorf("ask the systemd of %s about %s: %w", m.Name, port.AndList(names), err)
	}
	blocks := strings.Split(strings.TrimSpace(string(out.Stdout)), "\n\n")
	if len(blocks) != len(names) {
		return nil, fmt.Errorf("ask the systemd of %s about %d units: it answered about %d", m.Name, len(names), len(blocks))
	}
	for i, name := range names {
		u := readUnit(name, blocks[i])
		if found[name] = u; u.Load == "masked" {
			u.Pulls = append(u.Pulls, namesOf(m.beneathMask(w, u.ID), "Requires", "Wants", "BindsTo", "Upholds")...)
		}
	}
	return found, nil
}

// Show asks about a unit. Its File is as the disk has it now.
func (m *UserManager) Show(ctx context.Context, w *port.World, name string) (*Unit, error) {
	found, err := m.FindAll(ctx, w, name)
	if err != nil {
		return nil, err
	}
	u := found[name]
	out, err := Systemctl(ctx, w.Host, m.command("is-enabled", "--", u.ID))
	if failed, ran := errors.AsType[*host.CommandError](err); err != nil && (!ran || failed.Code < 0) { // it also fails for "disabled"
		return nil, fmt.Errorf("ask the systemd of %s about %s: %w", m.Name, name, err)
	}
	if u.File = strings.TrimSpace(string(out.Stdout)); u.File == "not-found" {
		u.File = ""
	}
	return u, nil
}

// Also returns the units that are enabled together with one.
func (m *UserManager) Also(ctx context.Context, w *port.World, u *Unit) ([]string, error) {
	if strings.HasPrefix(u.File, "masked") {
		return namesOf(m.beneathMask(w, u.ID), "Also"), nil
	}
	out, err := Systemctl(ctx, w.Host, m.command("cat", "--", u.ID))
	if err != nil {
		return nil, fmt.Errorf("read %s of %s: %w", u.ID, m.Name, err)
	}
	return namesOf(string(out.Stdout), "Also"), nil
}

// beneathMask returns the file of a masked unit, which systemd does not read; "" for none.
func (m *UserManager) beneathMask(w *port.World, id string) string {
	for _, dir := range host.UserUnitDirs(m.Home) {
		if n, err := w.Lstat(dir + "/" + id); err == nil && n.Type == host.File && n.Size > 0 {
			return port.ReadSmall(w.Host, dir+"/"+id)
		}
	}
	return ""
}

// namesOf lists the units that some settings of a unit file name. It leaves out names with specifiers.
func namesOf(text string, keys ...string) []string {
	var names []string
	for line := range strings.Lines(text) {
		if key, value, ok := strings.Cut(line, "="); ok && slices.Contains(keys, strings.TrimSpace(key)) {
			names = append(names, strings.Fields(value)...)
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return strings.Contains(name, "%") })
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
		return m.Explain(ctx, w, verb, name, err)
	}
	first, err := m.Show(ctx, w, name)
	for u, waited := first, time.Duration(0); err == nil; u, err = m.Show(ctx, w, name) {
		if why := WhyDown(u, first.Restarts); why != "" {
			return m.Explain(ctx, w, verb, name, errors.New(why))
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

// Explain is Explain for a user's unit.
func (m *UserManager) Explain(ctx context.Context, w *port.World, verb, name string, cause error) error {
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

// Links reads the links in the user's directory of units, and those that last until the next boot.
func (m *UserManager) Links(h *host.Host) (*LinkSet, error) {
	all := &LinkSet{links: map[string]host.Node{}, dirs: map[string]host.Node{}}
	return all, errors.Join(all.read(h, m.Dir(), true), all.read(h, m.runtimeDir()+"/systemd/user", true))
}
