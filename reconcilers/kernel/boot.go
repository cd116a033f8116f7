package kernel

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// golem's own files are read after those of others: the last one counts.
const parameterDir, modulesDir, ownPrefix = "/etc/sysctl.d", "/etc/modules-load.d", "zz-golem-"

func parameterFile(name string) string {
	return parameterDir + "/" + ownPrefix + strings.ReplaceAll(name, "/", "%2F") + ".conf"
}

// lateFile is in place of parameterFile for a parameter that a broader one resets. It is read after all of those.
func lateFile(name string) string {
	return strings.Replace(parameterFile(name), ownPrefix, "zz-golem_last-", 1)
}

func moduleFile(name string) string { return modulesDir + "/" + ownPrefix + name + ".conf" }

// A setting is what the host's files set a parameter to at boot, and the file that counts. Both are empty if none does.
type setting struct{ value, file string }

// An assignment is one line that sets a parameter at boot.
type assignment struct {
	name string // may be a pattern
	setting
}

// parseAssignment reads a line of sysctl.d(5).
func parseAssignment(file, line string) (assignment, bool) {
	key, value, ok := strings.Cut(line, "=")
	return assignment{dotted(strings.TrimSpace(strings.TrimPrefix(key, "-"))), setting{plainValue(value), file}}, ok
}

// assignments returns the lines that the host boots with, in their order.
func assignments(w *port.World) (all []assignment, err error) {
	err = eachLine(w, "sysctl.d", func(file, line string) {
		if a, ok := parseAssignment(file, line); ok {
			all = append(all, a)
		}
	})
	return all, err
}

// assigned returns the line for a parameter that counts: the last one that names it, or else the last whose pattern matches.
func assigned(all []assignment, name string) setting {
	var named, matched setting
	for _, a := range all {
		if a.name == name {
			named = a.setting
		} else if hit, err := path.Match(exchanged(a.name), exchanged(name)); err == nil && hit {
			matched = a.setting
		}
	}
	return cmp.Or(named, matched)
}

// bootValue returns what the host boots a parameter with, and the last broader parameter that resets it, with the value that it
// gives. One that the scroll declares counts as written.
func bootValue(w *port.World, name string) (boots, reset setting, err error) {
	all, err := assignments(w)
	boots = assigned(all, name)
	for _, broad := range slices.Sorted(maps.Keys(along)) {
		at := assigned(all, broad)
		if g := w.Declares(parameterSort, broad); g != nil && valueOf(g.Attrs) != at.value {
			at = setting{valueOf(g.Attrs), parameterFile(broad)}
		} else if g == nil && at.file == parameterFile(broad) && w.Record(parameterSort, broad) != nil {
			continue // its file goes in this run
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

// readAfter reports whether the boot reads one file after another. Either may be "" for none.
func readAfter(file, other string) bool {
	return file != "" && (other == "" || path.Base(file) > path.Base(other))
}

// legacyFile is read last by `sysctl --system`, though not by systemd.
const legacyFile = "/etc/sysctl.conf"

// legacyValue returns what that file sets a parameter to.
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

// eachLine reads the files of a kind in the order in which systemd does: by their names, wherever they lie. One in /etc
// stands for one of the same name elsewhere.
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

// textOf returns what a file holds as the run leaves it by now.
func textOf(w *port.World, file string) string {
	if n, ok := w.Planned(file); ok && n.Data != nil {
		return string(n.Data)
	}
	return port.ReadSmall(w.Host, file)
}
