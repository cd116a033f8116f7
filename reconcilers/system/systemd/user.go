package systemd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// This file has the methods that apply only to a user's Manager.

// UserUnitOf returns the system's unit that runs a user's systemd.
func UserUnitOf(uid int) string { return fmt.Sprintf("user@%d.service", uid) }

// LingerDir has a file for each user whose systemd runs without a login.
const LingerDir = "/var/lib/systemd/linger"

// UserRuntimeDirs has a directory for each user whose systemd may run, named by the user's number.
const UserRuntimeDirs = "/run/user"

func (m *Manager) runtimeDir() string { return fmt.Sprint(UserRuntimeDirs, "/", m.UID) }

// Dir returns the directory of the user's unit files and links.
func (m *Manager) Dir() string { return path.Join(m.Home, ".config/systemd/user") }

// Runs reports whether the user's systemd runs.
func (m *Manager) Runs(ctx context.Context, w *port.World) (bool, error) {
	u, err := Find(ctx, w, UserUnitOf(m.UID))
	return err == nil && u.Running(), err
}

// ActiveUnits returns the sorted names of the active services, sockets, timers and paths.
func (m *Manager) ActiveUnits(ctx context.Context, h *host.Host) ([]string, error) {
	out, err := m.query(ctx, h, "list-units", "--state=active", "--type=service,socket,timer,path", "--plain", "--no-legend", "--full")
	if err != nil {
		return nil, fmt.Errorf("ask %s what runs: %w", m, err)
	}
	var ids []string
	for line := range strings.Lines(string(out.Stdout)) {
		if words := strings.Fields(line); len(words) > 0 {
			ids = append(ids, words[0])
		}
	}
	slices.Sort(ids)
	return ids, nil
}

// Inspect is like Find, but refreshes the unit's File state from the disk.
func (m *Manager) Inspect(ctx context.Context, w *port.World, name string) (*Unit, error) {
	if m.Offline {
		return m.inspectFile(ctx, w, name)
	}
	u, err := m.Find(ctx, w, name)
	if err != nil {
		return nil, err
	}
	states, err := m.isEnabled(ctx, w.Host, u)
	u.File = strings.Join(states, " ")
	return u, err
}

// inspectFile returns a unit's state from the disk alone, for a systemd that is not running.
func (m *Manager) inspectFile(ctx context.Context, w *port.World, name string) (*Unit, error) {
	u := &Unit{Name: name, ID: name, Load: "loaded", Active: "inactive"}
	states, err := m.isEnabled(ctx, w.Host, u)
	if u.File = strings.Join(states, " "); u.File == "" {
		u.Load = "not-found"
	}
	return u, err
}

// Also returns the units that u names in Also=, which are enabled with it.
func (m *Manager) Also(ctx context.Context, w *port.World, u *Unit) ([]string, error) {
	if m.Offline || strings.HasPrefix(u.File, "masked") {
		return namesOf(m.beneathMask(w, u.ID), "Also"), nil
	}
	out, err := m.query(ctx, w.Host, "cat", "--no-pager", "--", u.ID)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", m.Label(u.ID), err)
	}
	return namesOf(string(out.Stdout), "Also"), nil
}

// beneathMask returns the content of a unit's file or template, ignoring any mask, or "". It does not query systemd.
func (m *Manager) beneathMask(w *port.World, id string) string {
	for _, name := range []string{id, cmp.Or(TemplateOf(id), id)} {
		for _, dir := range host.UserUnitDirs(m.Home) {
			at := dir + "/" + name
			n, err := w.Lstat(at)
			if err == nil && n.Type == host.Link && path.IsAbs(string(n.Target)) {
				at = path.Clean(string(n.Target))
				n, err = w.Lstat(at)
			}
			if err == nil && n.Type == host.File && n.Size > 0 {
				return port.ReadOrEmpty(w.Host, at)
			}
		}
	}
	return ""
}

// namesOf returns the unit names that the given keys list in a unit file. It skips names with specifiers.
func namesOf(text string, keys ...string) []string {
	var names []string
	for line := range strings.Lines(text) {
		if key, value, ok := strings.Cut(line, "="); ok && slices.Contains(keys, strings.TrimSpace(key)) {
			names = append(names, strings.Fields(value)...)
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return strings.Contains(name, "%") })
}

// Links reads the permanent and the runtime links of the user's units.
func (m *Manager) Links(h *host.Host) (*LinkSet, error) {
	all := &LinkSet{links: map[string]host.Node{}, dirs: map[string]host.Node{}}
	return all, errors.Join(all.read(h, m.Dir(), true), all.read(h, m.runtimeDir()+"/systemd/user", true))
}
