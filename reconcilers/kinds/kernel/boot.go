package kernel

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/sysctl"
)

// The prefix makes golem's files sort last, because the last assignment wins.
const parameterDir, modulesDir, ownPrefix = "/etc/sysctl.d", "/etc/modules-load.d", "zz-golem-"

func parameterFile(name string) string {
	return parameterDir + "/" + ownPrefix + strings.ReplaceAll(name, "/", "%2F") + ".conf"
}

// lateFile returns the path of a sysctl.d file that sorts after golem's ordinary ones. It is for a parameter that
// another would otherwise reset at boot, as net.ipv4.ip_forward resets each device's forwarding.
func lateFile(name string) string {
	return strings.Replace(parameterFile(name), ownPrefix, "zz-golem_last-", 1)
}

func moduleFile(name string) string { return modulesDir + "/" + ownPrefix + name + ".conf" }

// A setting is a parameter's value at boot, and the file that sets it. Both are empty if no file does.
type setting struct{ value, file string }

// An assignment is one line that sets a parameter at boot.
type assignment struct {
	name string // may be a pattern
	setting
}

// parseAssignment parses a line of sysctl.d(5).
func parseAssignment(file, line string) (assignment, bool) {
	name, value, ok := sysctl.ParseLine(line)
	return assignment{name, setting{value, file}}, ok
}

// assignments returns the assignments of all sysctl.d files, in the order in which they are applied at boot.
func assignments(w *port.World) (all []assignment, err error) {
	err = eachLine(w, "sysctl.d", func(file, line string) {
		if a, ok := parseAssignment(file, line); ok {
			all = append(all, a)
		}
	})
	return all, err
}

// assigned returns a parameter's effective setting: the last assignment to its name, or else the last matching pattern.
func assigned(all []assignment, name string) setting {
	var named, matched setting
	for _, a := range all {
		if a.name == name {
			named = a.setting
		} else if hit, err := path.Match(sysctl.Exchanged(a.name), sysctl.Exchanged(name)); err == nil && hit {
			matched = a.setting
		}
	}
	return cmp.Or(named, matched)
}

// bootValue returns the value that a parameter has after a boot. The second result is any value that it gets as a side
// effect of another parameter, like net.ipv4.ip_forward. If the scroll declares that other parameter, its declared
// value is used.
func bootValue(w *port.World, name string) (boots, reset setting, err error) {
	all, err := assignments(w)
	boots = assigned(all, name)
	for _, broad := range slices.Sorted(maps.Keys(along)) {
		at := assigned(all, broad)
		if g := w.Declares(parameterSort, broad); g != nil && valueOf(g.Attrs) != at.value {
			at = setting{valueOf(g.Attrs), parameterFile(broad)}
		} else if g == nil && at.file == parameterFile(broad) && w.Record(parameterSort, broad) != nil {
			continue // this run removes the broader parameter's file
		}
		if value, resets := resetBy(name, broad, at.value); resets && at.file != "" && readAfter(at.file, reset.file) {
			reset = setting{value, at.file}
		}
	}
	if boots.file != "" && readAfter(reset.file, boots.file) {
		boots = reset
	}
	return boots, reset, err
}

// readAfter reports whether the first sysctl.d file is read after the second at boot. An empty name counts as
// earliest.
func readAfter(file, other string) bool {
	return file != "" && (other == "" || path.Base(file) > path.Base(other))
}

// legacyFile is read last by `sysctl --system`, though not by systemd.
const legacyFile = "/etc/sysctl.conf"

// legacyValue returns a parameter's setting in /etc/sysctl.conf.
func legacyValue(w *port.World, name string) setting {
	var all []assignment
	for line := range strings.Lines(textOf(w, legacyFile)) {
		if a, ok := parseAssignment(legacyFile, strings.TrimSpace(line)); ok {
			all = append(all, a)
		}
	}
	return assigned(all, name)
}

// bootModule returns the file that loads a module at boot (modules-load.d(5)); "" for none.
func bootModule(w *port.World, name string) (file string, err error) {
	err = eachLine(w, "modules-load.d", func(in, line string) {
		if strings.ReplaceAll(line, "-", "_") == name {
			file = in
		}
	})
	return file, err
}

// eachLine calls take for each line, except blanks and comments, of the files in a directory like sysctl.d. As in systemd,
// the files of all search paths are sorted by name, and a file in /etc overrides others with the same name.
func eachLine(w *port.World, kind string, take func(file, line string)) error {
	files := map[string]string{}
	for _, dir := range []string{"/usr/lib/", "/usr/local/lib/", "/run/", "/etc/"} {
		names, err := w.Names(dir + kind)
		if err != nil {
			return err
		}
		for p, n := range w.Overlay {
			if up, name := host.Split(p); up == dir+kind && n.Type != host.Absent {
				names = append(names, name)
			}
		}
		for _, name := range names {
			if strings.HasSuffix(name, ".conf") {
				files[name] = dir + kind + "/" + name
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		for line := range strings.Lines(textOf(w, files[name])) {
			if line = strings.TrimSpace(line); line != "" && line[0] != '#' && line[0] != ';' {
				take(files[name], line)
			}
		}
	}
	return nil
}

// textOf returns the content that a file will have once the changes planned so far are applied.
func textOf(w *port.World, file string) string {
	if n, ok := w.Planned(file); ok && n.Data != nil {
		return string(n.Data)
	}
	return port.ReadOrEmpty(w.Host, file)
}
