package kernel

import (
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

func moduleFile(name string) string { return modulesDir + "/" + ownPrefix + name + ".conf" }

// A setting is what the host's files set a parameter to at boot, and the file that counts. Both are empty if none does.
type setting struct{ value, file string }

// bootValue reads what the host boots a parameter with (sysctl.d(5)): the last file that names it counts, and one
// that names it by a pattern only if no other does.
func bootValue(w *port.World, name string) (setting, error) {
	var named, matched setting
	err := eachLine(w, "sysctl.d", func(file, line string) {
		key, value, ok := strings.Cut(line, "=")
		key = dotted(strings.TrimSpace(strings.TrimPrefix(key, "-")))
		if !ok {
			return
		}
		if key == name {
			named = setting{plainValue(value), file}
		} else if hit, err := path.Match(exchanged(key), exchanged(name)); err == nil && hit {
			matched = setting{plainValue(value), file}
		}
	})
	if named.file != "" {
		return named, err
	}
	return matched, err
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
