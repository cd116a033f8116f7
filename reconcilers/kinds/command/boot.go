package command

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
)

// This file applies a captured command's new files in sysctl.d and tmpfiles.d, as a boot would. The command cannot
// apply them itself, because it runs on a copy of the host.

// A Parameter is a kernel parameter that a command's files set.
type Parameter struct {
	Name   string `json:"name"`
	Before string `json:"before"`
	After  string `json:"after"`
}

func (p Parameter) file() string {
	if at := strings.IndexAny(p.Name, "./"); at >= 0 && p.Name[at] == '.' { // sysctl.d(5): dots and slashes are then swapped
		return path.Join("/proc/sys", path.Clean("/"+strings.NewReplacer(".", "/", "/", ".").Replace(p.Name)))
	}
	return path.Join("/proc/sys", path.Clean("/"+p.Name))
}

// value returns the parameter's current value. It returns false if the kernel has no such parameter.
func (p Parameter) value(h *host.Host) (string, bool) {
	text, err := os.ReadFile(path.Join(h.Root, p.file()))
	return strings.Join(strings.Fields(string(text)), " "), err == nil
}

// newConfig returns the configuration files that a command wrote into directories with the given name, like "sysctl.d".
func newConfig(set []changeset.Path, dir string) []*changeset.Path {
	var all []*changeset.Path
	for i := range set {
		p, at := &set[i], string(set[i].Path)
		inDir := slices.Contains([]string{"/etc/" + dir, "/usr/lib/" + dir, "/lib/" + dir, "/usr/local/lib/" + dir}, path.Dir(at)) && path.Ext(at) == ".conf"
		isConfig := inDir || (dir == "sysctl.d" && at == "/etc/sysctl.conf")
		if isConfig && p.After.Type == host.File && !p.Before.SameContent(p.After) {
			all = append(all, p)
		}
	}
	return all
}

// newParameters parses the sysctl lines that a change set adds, and returns the parameters whose value would change.
func newParameters(w *port.World, set []changeset.Path) ([]Parameter, error) {
	var all []Parameter
	for _, p := range newConfig(set, "sysctl.d") {
		text, err := read(replace.Open(p.After, w.Blobs))
		if err != nil {
			return nil, host.Wrap(err, "read", string(p.Path))
		}
		old := strings.Split(port.ReadOrEmpty(w.Host, string(p.Path)), "\n")
		for line := range strings.SplitSeq(string(text), "\n") {
			name, value, ok := strings.Cut(line, "=")
			next := Parameter{Name: strings.TrimPrefix(strings.TrimSpace(name), "-"), After: strings.Join(strings.Fields(value), " ")}
			if !ok || slices.Contains(old, line) {
				continue
			}
			all = slices.DeleteFunc(all, func(was Parameter) bool { return was.file() == next.file() })
			if next.Before, ok = next.value(w.Host); ok && next.Before != next.After { // this also skips comment lines, which match no file in /proc/sys
				all = append(all, next)
			}
		}
	}
	return all, nil
}

// setParameters writes each parameter's new value, if the kernel still has the old value. Like a boot, it skips the
// parameters that are not writable; in a container, most are not.
func setParameters(h *host.Host, all []Parameter) error {
	for _, p := range all {
		if now, _ := p.value(h); now != p.Before {
			continue
		}
		err := h.MayChange("write", p.file())
		if err == nil {
			err = os.WriteFile(path.Join(h.Root, p.file()), []byte(p.After+"\n"), 0)
		}
		if err != nil && !errors.Is(err, fs.ErrPermission) && !errors.Is(err, unix.EROFS) {
			return host.Wrap(err, "set", p.Name)
		}
	}
	return nil
}

// reverseParameters returns the changes that restore the parameters' old values, newest first.
func reverseParameters(all []Parameter) []Parameter {
	var back []Parameter
	for _, p := range slices.Backward(all) {
		back = append(back, Parameter{p.Name, p.After, p.Before})
	}
	return back
}

// createRuntimeFiles runs systemd-tmpfiles on a change set's new tmpfiles.d files, for /run only. The command has
// already created the paths outside /run.
func createRuntimeFiles(ctx context.Context, w *port.World, set []changeset.Path) error {
	argv := []string{"systemd-tmpfiles", "--create", "--prefix=/run", "--"}
	files := newConfig(set, "tmpfiles.d")
	if len(files) == 0 || !w.Host.Systemd() {
		return nil
	}
	for _, p := range files {
		argv = append(argv, string(p.Path))
	}
	_, err := w.Host.Do(ctx, host.Command{Argv: argv, Changes: true, Timeout: w.Timeout})
	const someLinesIgnored = 65 // an exit code that a boot also accepts
	if failed, ok := errors.AsType[*host.CommandError](err); ok && failed.Code == someLinesIgnored {
		return nil
	}
	return err
}
