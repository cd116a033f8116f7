package systemd

import (
	"path"
	"strings"
)

// dirSettings maps the settings that make systemd create a directory to the possible parent directories.
var dirSettings = map[string][]string{
	"RuntimeDirectory": {"/run"}, "StateDirectory": {"/var/lib", "/var/lib/private"}, "CacheDirectory": {"/var/cache", "/var/cache/private"},
	"LogsDirectory": {"/var/log", "/var/log/private"}, "ConfigurationDirectory": {"/etc"},
}

// CreatedDirs lists the topmost directories that systemd creates for a setting like StateDirectory.
func CreatedDirs(key, value string) []string {
	var all []string
	for name := range strings.FieldsSeq(value) {
		top, _, _ := strings.Cut(name, "/")
		for _, dir := range dirSettings[key] {
			if at := path.Join(dir, top); path.Dir(at) == dir {
				all = append(all, at)
			}
		}
	}
	return all
}
