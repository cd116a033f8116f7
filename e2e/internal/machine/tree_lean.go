package machine

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// leanSystemd has systemd go through less at every boot and daemon-reload: no other host here has any of it. But for links
// that it drops, all of it is in /etc, and LeanParts says where.
func leanSystemd(tree string) error {
	links, err := filepath.Glob(filepath.Join(tree, "usr/lib/systemd/system/*.wants/*"))
	for _, link := range append(links, filepath.Join(tree, "usr/lib/systemd/system/dbus-org.freedesktop.login1.service")) {
		if !slices.Contains(TreeRecipe.started, filepath.Base(link)) {
			err = errors.Join(err, os.Remove(link))
		}
	}
	write := func(name, text string, mode fs.FileMode) {
		path := filepath.Join(tree, name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o755))
		if text == "/dev/null" {
			err = errors.Join(err, os.Symlink(text, path))
		} else {
			err = errors.Join(err, os.WriteFile(path, []byte(text), mode))
		}
	}
	for _, name := range TreeRecipe.generators {
		write("etc/systemd/system-generators/"+name, "/dev/null", 0)
	}
	write("etc/systemd/system-generators/systemd-fstab-generator", fstabGenerator, 0o755)
	for _, name := range masked {
		write(strings.TrimPrefix(name, "/"), "/dev/null", 0)
	}
	for _, name := range TreeRecipe.units {
		text, err2 := os.ReadFile(filepath.Join(tree, "usr/lib/systemd/system", name))
		if err2 != nil {
			return errors.Join(err, err2)
		}
		write("etc/systemd/system/"+name, leanUnit(string(text)), 0o644)
	}
	return errors.Join(err, os.Symlink("/lib/systemd/system/multi-user.target", filepath.Join(tree, "etc/systemd/system/default.target")))
}

// masked are parts of systemd that come to nothing on a host whose root is mounted for it, and that nobody logs in to before
// it has booted.
var masked = []string{"/etc/systemd/system/systemd-remount-fs.service", "/etc/tmpfiles.d/systemd-nologin.conf"}

// LeanParts are the paths of what leanSystemd writes.
func LeanParts() string {
	parts := append([]string{"/etc/systemd/system-generators", "/etc/systemd/system/default.target"}, masked...)
	for _, name := range TreeRecipe.units {
		parts = append(parts, "/etc/systemd/system/"+name)
	}
	return strings.Join(parts, " ")
}

// leanUnit is the text of a unit with no other units in it than the recipe's.
func leanUnit(text string) string {
	var lean strings.Builder
	for line := range strings.Lines(text) {
		key, value, is := strings.Cut(strings.TrimSpace(line), "=")
		switch {
		case strings.HasPrefix(key, "["):
		case !is || strings.HasPrefix(key, "#") || key == "Documentation" || key == "LoadCredential" || key == "ImportCredential":
			continue
		case slices.Contains([]string{"After", "Before", "Conflicts", "OnFailure", "Requires", "Sockets", "Wants"}, key):
			units := slices.DeleteFunc(strings.Fields(value), func(unit string) bool {
				return !strings.HasSuffix(unit, ".slice") && !slices.Contains(TreeRecipe.units, unit)
			})
			if len(units) == 0 {
				continue
			}
			line = key + "=" + strings.Join(units, " ") + "\n"
		}
		lean.WriteString(line)
	}
	return lean.String()
}

// fstabGenerator is systemd's own, which takes a tenth of a daemon-reload, for hosts with something in /etc/fstab.
const fstabGenerator = `#!/bin/sh
while read -r what _; do
	case $what in
	"" | "#"*) ;;
	*) exec /usr/lib/systemd/system-generators/systemd-fstab-generator "$@" ;;
	esac
done </etc/fstab
`
