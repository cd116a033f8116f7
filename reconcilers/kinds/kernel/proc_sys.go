package kernel

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/sysctl"
)

const procSys = "/proc/sys/"

// read returns a value from /proc/sys.
func read(w *port.World, file string) (value string, there bool, err error) {
	f, err := w.Host.OpenAt(file)
	if host.NoDir(err) {
		return "", false, nil
	}
	if err != nil {
		return "", false, err
	}
	defer f.Close()
	text, err := io.ReadAll(f)
	if errors.Is(err, unix.EIO) && strings.HasSuffix(file, "/stable_secret") {
		return "", true, nil // nobody has set it
	}
	if err != nil {
		return "", false, fmt.Errorf("read %s: %w", host.Quoted(file), err)
	}
	return sysctl.Plain(string(text)), true, nil
}

// isWriteOnly reports whether a parameter triggers an action instead of holding a value, like vm.drop_caches.
func isWriteOnly(w *port.World, file string) bool {
	n, err := w.Lstat(file)
	return err == nil && n.Type == host.File && n.Mode&0o444 == 0
}

// readAlong reads the parameters that match a pattern with at most one star in it.
func (p *Parameter) readAlong(w *port.World, pattern string) error {
	dir, rest, starred := strings.Cut(pattern, "*")
	names, err := []string{""}, error(nil)
	if starred {
		names, err = w.Host.ReadDir(procSys + strings.TrimSuffix(dir, "/"))
	}
	for _, name := range names {
		file := procSys + dir + name + rest
		value, there, err := read(w, file)
		if err != nil {
			return err
		}
		if there && p.Along == nil {
			p.Along = map[string]string{}
		}
		if there {
			p.Along[file] = value
		}
	}
	return err
}

// mayWrite returns an error if golem cannot write a file in /proc/sys.
func mayWrite(w *port.World, file string) error {
	dir, name := host.Split(file)
	fd, err := w.Dirs.Fd(dir)
	if err == nil {
		err = unix.Faccessat(fd, name, unix.W_OK, unix.AT_EACCESS)
	}
	isOuterRoots := errors.Is(err, unix.EACCES) && w.Host.UID == 0 && linux.InUserNamespace()
	if errors.Is(err, unix.EROFS) || isOuterRoots {
		return fmt.Errorf("nobody can change %s here: a container has the parameters of the machine that it runs on. Set it there", host.Quoted(file))
	}
	return host.Wrap(err, "write", file)
}

// setValue writes a parameter's new value. The kernel may change other parameters as a side effect. Those that the
// scroll declares are set back afterwards; during an undo, all of them are.
func setValue(w *port.World, c single.Change[Parameter]) error {
	file := procSys + sysctl.Exchanged(c.Resource)
	others := map[string]string{}
	if c.Reverse {
		maps.Copy(others, c.To.Along)
	}
	if partners[c.Resource] != "" { // a pair like vm.dirty_bytes and vm.dirty_ratio: one is zeroed by setting the other, not by writing 0
		if partner := procSys + sysctl.Exchanged(partners[c.Resource]); others[partner] != "" && others[partner] != "0" {
			if err := set(w, partner, others[partner], true); err != nil {
				return err
			}
		}
		return set(w, file, c.To.Value, c.Undo)
	}
	for other, value := range c.From.Along {
		name := sysctl.Exchanged(strings.TrimPrefix(other, procSys))
		if !c.Undo && along[name] == nil && w.Declares(parameterSort, name) != nil {
			others[other] = value
		}
	}
	if err := set(w, file, c.To.Value, c.Undo); err != nil {
		return err
	}
	for _, other := range slices.Sorted(maps.Keys(others)) {
		if err := set(w, other, others[other], true); err != nil {
			return err
		}
	}
	return nil
}

// set writes a value to /proc/sys, unless it is already set. If gone is true, a missing file is no error: its module or
// device may have been removed.
func set(w *port.World, file, value string, gone bool) error {
	now, there, err := read(w, file)
	isSet := there && now == value
	isGone := !there && gone
	if err != nil || isSet || isGone {
		return err
	}
	if err := w.Host.MayChange("write", file); err != nil {
		return err
	}
	dir, name := host.Split(file)
	fd, err := w.Dirs.Fd(dir)
	if err == nil {
		fd, err = unix.Openat(fd, name, unix.O_WRONLY|unix.O_TRUNC|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	}
	if err != nil {
		return fmt.Errorf("set %s: %w", host.Quoted(file), err)
	}
	f := os.NewFile(uintptr(fd), name)
	defer f.Close()
	if _, err := f.WriteString(value + "\n"); err != nil {
		return &valueError{fmt.Errorf("set %s to %s: %w", host.Quoted(file), value, errors.Unwrap(err))}
	}
	if now, _, err = read(w, file); err == nil && now != value {
		return &valueError{fmt.Errorf("set %s to %s: the kernel made %s of it. Write that", host.Quoted(file), value, now)}
	}
	return err
}

// A valueError means that the kernel rejected or altered a value.
type valueError struct{ error }

func (e *valueError) Unwrap() error { return e.error }

// Retryable returns false: the kernel would reject the value again.
func (*valueError) Retryable() bool { return false }
