package uses

import (
	"path"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/system/passwd"
)

// inUserUnits searches each user's ~/.config/systemd/user for units that use the paths being removed.
func (f *finder) inUserUnits() {
	for line := range settings(f.read(passwd.PasswdFile)) {
		home := passwd.Field(line, passwd.PasswdHome)
		_, dir := f.resolve(home + "/.config/systemd/user")
		if f.look(dir).Type != host.Dir { // also skips a directory behind a non-root user's symbolic link, or on a network mount
			continue
		}
		for _, at := range f.files(dir) {
			f.inUnitText(Use{Way: Named, Who: host.Quoted(at), File: at}, strings.ReplaceAll(f.read(at), "%h", home))
		}
	}
}

// inVirtualEnv reports a use if a program is in a virtual environment whose Python is being removed. It finds that
// Python in pyvenv.cfg, because golem does not follow the symbolic links of non-root users.
func (f *finder) inVirtualEnv(u Use, program string) {
	if path.Base(path.Dir(program)) != "bin" {
		return
	}
	for line := range settings(f.read(path.Join(program, "../../pyvenv.cfg"))) {
		switch key, value, _ := strings.Cut(line, " = "); key {
		case "home":
			f.checkPath(u, "runs", path.Join(value, "python3"))
		case "executable", "base-executable":
			f.checkPath(u, "runs", value)
		}
	}
}
