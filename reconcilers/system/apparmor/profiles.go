// Package apparmor keeps the kernel's AppArmor profiles in step with the files that a run removes or restores (docs/design/kernel.md).
// Neither a reload of apparmor.service nor the purge of a package unloads a profile. On a host that is not booted, or whose
// kernel has no AppArmor, the package does nothing.
package apparmor

import (
	"os"
	"path"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
)

// Dir has the profiles that a boot loads. KernelDir has the kernel's interface.
const (
	Dir       = "/etc/apparmor.d"
	KernelDir = "/sys/kernel/security/apparmor"
)

// skippedName matches the names that apparmor_parser skips in Dir.
var skippedName = pattern.Of(`^\.|^README$|(\.dpkg-(new|old|dist|bak|remove)|\.(pac|rpm)(new|save)|\.orig|\.rej|~)$`)

// IsProfileFile reports whether a boot would load a path as a file of profiles.
func IsProfileFile(file string) bool {
	return path.Dir(file) == Dir && !skippedName().MatchString(path.Base(file))
}

// profileHead matches "profile NAME … {" and "/PATH … {".
var profileHead = pattern.Of(`(?m)^[ \t]*(?:profile[ \t]+("[^"\n]+"|\S+)|("/[^"\n]+"|/\S+))(?:[ \t][^\n#]*)?\s\{(?:\s|$)`)

// comment matches a comment. A "#" inside a path begins none.
var comment = pattern.Of(`(?m)(^|[\s,])#.*`)

// namesIn returns the names of the top-level profiles that a file defines. The kernel calls a child profile PARENT//CHILD,
// and unloads it with its parent.
func namesIn(h *host.Host, file string) (names []string) {
	data, _ := os.ReadFile(path.Join(h.Root, file)) // the kernel got no profile from a file that cannot be read
	text := comment().ReplaceAllString(string(data), "$1")
	for _, at := range profileHead().FindAllStringSubmatchIndex(text, -1) {
		if before := text[:at[0]]; strings.Count(before, "{") <= strings.Count(before, "}") {
			names = append(names, strings.Trim(string(profileHead().ExpandString(nil, "$1$2", text, at)), `"`))
		}
	}
	return names
}

// loadedNames returns the kernel's profiles. It returns nil if golem cannot manage them on this host.
func loadedNames(h *host.Host) map[string]bool {
	if !h.IsUp() {
		return nil
	}
	text, err := os.ReadFile(path.Join(h.Root, KernelDir, "profiles"))
	if err != nil {
		return nil
	}
	names := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		if end := strings.LastIndex(line, " ("); end > 0 { // like "nginx (enforce)"
			names[line[:end]] = true
		}
	}
	return names
}

// IsEnabled reports whether golem can load and unload profiles on a host.
func IsEnabled(h *host.Host) bool { return loadedNames(h) != nil }

// IsLoaded reports whether the kernel has a profile that a path defines.
func IsLoaded(h *host.Host, file string) bool {
	if !IsProfileFile(file) {
		return false
	}
	loaded := loadedNames(h)
	for _, name := range namesIn(h, file) {
		if loaded[name] {
			return true
		}
	}
	return false
}
