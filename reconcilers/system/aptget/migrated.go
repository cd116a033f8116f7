package aptget

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/system/dpkg"
)

// A package's postinst gets the version that dpkg last set up, and migrates the data from there. The flags in this file keep it from
// repeating a migration (docs/design/checkpoints.md). Both use hooks, which run under apt's lock, after apt has chosen its packages.

// MigratedFlags returns the flags of an installation that tell each package's postinst another version than the installed one.
// dpkg keeps that version in the field Config-Version, which only an unfinished package may have. The hook writes such an
// entry to dpkg's own journal, and dpkg then replaces the package.
func MigratedFlags(versions map[string]string) (flags []string) {
	temp := path.Join(dpkg.UpdatesDir, "golem.new")
	for i, name := range slices.Sorted(maps.Keys(versions)) {
		edit := `s/^\(Status: .* ok\) installed$/\1 half-configured\nConfig-Version: ` + versions[name] + `/`
		hook := fmt.Sprintf(`entry=$(dpkg-query --status %s) && printf '%%s\n' "$entry" | sed '%s' >%s && sync %[3]s && mv %[3]s %s/%04d`,
			name, edit, temp, dpkg.UpdatesDir, i)
		flags = append(flags, "-o", "DPkg::Pre-Invoke::="+hook)
	}
	return flags
}

// ScriptsAsideFlags returns the flags of an installation that append a suffix to the names of some scripts in dpkg's database,
// before dpkg would run them to set their packages up. The caller renames them back.
func ScriptsAsideFlags(scripts []string, suffix string) []string {
	if len(scripts) == 0 {
		return nil
	}
	hook := fmt.Sprintf(`for f in %s; do if [ "$DPKG_HOOK_ACTION" = configure ] && [ -e "$f" ]; then mv "$f" "$f%s"; fi; done`,
		strings.Join(scripts, " "), suffix)
	return []string{"-o", "DPkg::Options::=--pre-invoke=" + hook}
}
