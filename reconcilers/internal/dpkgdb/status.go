package dpkgdb

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// autoMarks is apt's list of the packages that nobody asked for.
const autoMarks = "/var/lib/apt/extended_states"

// A Package is one that is installed. The packages of one name for several architectures count as one.
type Package struct {
	Version string
	Auto    bool
	// Needs has its dependencies, each with its alternatives. Provides has its virtual names.
	Needs    [][]string
	Provides []string
}

// Packages are the installed packages, by name.
type Packages map[string]Package

// stanzas parses a file of paragraphs. It keeps only the first line of each field.
func stanzas(text string) []map[string]string {
	var all []map[string]string
	for block := range strings.SplitSeq(text, "\n\n") {
		fields := map[string]string{}
		for line := range strings.SplitSeq(block, "\n") {
			if name, value, ok := strings.Cut(line, ": "); ok && !strings.HasPrefix(line, " ") {
				fields[name] = value
			}
		}
		all = append(all, fields)
	}
	return all
}

// relations returns the names in a field like Depends, without versions and architectures.
func relations(field string) [][]string {
	var all [][]string
	for group := range strings.SplitSeq(field, ",") {
		var names []string
		for alternative := range strings.SplitSeq(group, "|") {
			if words := strings.FieldsFunc(alternative, func(r rune) bool { return strings.ContainsRune(" (:", r) }); len(words) > 0 {
				names = append(names, words[0])
			}
		}
		if len(names) > 0 {
			all = append(all, names)
		}
	}
	return all
}

// Read returns the installed packages; none on a host without dpkg.
func Read(h *host.Host) (Packages, error) {
	status, err := read(h, Status)
	if err != nil {
		return nil, err
	}
	marks, err := read(h, autoMarks)
	all := Packages{}
	for _, s := range stanzas(status) {
		if state := s["Status"]; state != "" && !strings.HasSuffix(state, " config-files") && !strings.HasSuffix(state, " not-installed") {
			all[s["Package"]] = Package{
				Version: s["Version"], Needs: relations(s["Depends"] + "," + s["Pre-Depends"]), Provides: slices.Concat(relations(s["Provides"])...),
			}
		}
	}
	for _, s := range stanzas(marks) {
		if p, ok := all[s["Package"]]; ok {
			p.Auto = s["Auto-Installed"] == "1"
			all[s["Package"]] = p
		}
	}
	return all, err
}

// SameStatus reports whether two hosts have the same list of packages, to the byte.
func SameStatus(a, b *host.Host) (bool, error) {
	one, err := read(a, Status)
	if err != nil {
		return false, err
	}
	other, err := read(b, Status)
	return one == other, err
}

// Versions returns the version of each package.
func (all Packages) Versions() map[string]string {
	versions := make(map[string]string, len(all))
	for name, p := range all {
		versions[name] = p.Version
	}
	return versions
}

// Needed returns those of some packages that cannot go with the others, each with a package that stays and needs it.
func (all Packages) Needed(going []string) map[string]string {
	providers, goes, needed := map[string][]string{}, map[string]bool{}, map[string]string{}
	names := slices.Sorted(maps.Keys(all))
	for _, name := range names {
		for _, provided := range append([]string{name}, all[name].Provides...) {
			providers[provided] = append(providers[provided], name)
		}
		goes[name] = slices.Contains(going, name)
	}
	for queue := slices.DeleteFunc(names, func(name string) bool { return goes[name] }); len(queue) > 0; queue = queue[1:] {
		for _, alternatives := range all[queue[0]].Needs {
			var satisfiers []string
			for _, name := range alternatives {
				satisfiers = append(satisfiers, providers[name]...)
			}
			if len(satisfiers) > 0 && !slices.ContainsFunc(satisfiers, func(name string) bool { return !goes[name] }) {
				goes[satisfiers[0]], needed[satisfiers[0]], queue = false, queue[0], append(queue, satisfiers[0])
			}
		}
	}
	return needed
}

// A Change is a package with its versions before and after; "" where it is not installed.
type Change struct {
	Name string `json:"name"`
	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"`
}

// Changes lists the packages that differ between two states, by name.
func Changes(before, after Packages) []Change {
	return VersionChanges(before.Versions(), after.Versions())
}

// VersionChanges is Changes for the versions of packages by their names.
func VersionChanges(before, after map[string]string) []Change {
	names := maps.Clone(after)
	maps.Copy(names, before)
	var all []Change
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if before[name] != after[name] {
			all = append(all, Change{name, before[name], after[name]})
		}
	}
	return all
}

// lockTime is how long golem waits for an apt or dpkg that is at work.
const lockTime = time.Minute

// Lock takes the locks that apt and dpkg take.
func Lock(ctx context.Context, h *host.Host) (unlock func(), err error) {
	dir, err := h.OpenDir(Dir)
	if err != nil {
		return nil, host.Wrap(err, "open", Dir)
	}
	defer unix.Close(dir)
	var held []int
	unlock = func() {
		for _, fd := range held {
			unix.Close(fd)
		}
	}
	for _, name := range []string{"lock-frontend", "lock"} {
		fd, err := unix.Openat(dir, name, unix.O_RDWR|unix.O_CREAT|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0o640)
		if err == nil {
			held = append(held, fd)
			err = await(ctx, h, fd)
		}
		if err != nil {
			unlock()
			return nil, fmt.Errorf("lock %s/%s: %w", Dir, name, err)
		}
	}
	return unlock, nil
}

func await(ctx context.Context, h *host.Host, fd int) error {
	const pause = 200 * time.Millisecond
	for waited := time.Duration(0); ; waited += pause {
		err := unix.FcntlFlock(uintptr(fd), unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK})
		if !errors.Is(err, unix.EAGAIN) && !errors.Is(err, unix.EACCES) {
			return err
		}
		if waited >= lockTime {
			return errors.New("apt or dpkg is at work on this host")
		}
		if waited == 0 {
			defer h.Waiting("for apt or dpkg to finish")()
		}
		if err := h.Wait(ctx, pause); err != nil {
			return err
		}
	}
}
