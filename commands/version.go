package commands

import "runtime/debug"

// versionNumber is golem's version, tagged in git with a "v" prefix. .ci/package/version parses this constant.
const versionNumber = "2.0.0"

// version is the full version of this golem. Main sets it.
var version = versionNumber

// builtVersion returns the version that the linker set, or else derives one from the binary's build information.
func builtVersion(given string) string {
	if given != "dev" {
		return given
	}
	if info, ok := debug.ReadBuildInfo(); ok {
		return versionOf(info)
	}
	return versionNumber
}

// versionOf returns versionNumber, with the git commit appended for a non-release build whose commit is known. Saved
// plans record this version, so a golem built from another commit refuses them.
func versionOf(info *debug.BuildInfo) string {
	commit, dirty := "", ""
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" {
			commit = s.Value
		} else if s.Key == "vcs.modified" && s.Value == "true" {
			dirty = ".dirty"
		}
	}
	if commit == "" || info.Main.Version == "v"+versionNumber {
		return versionNumber
	}
	return versionNumber + "+" + commit[:min(len(commit), 12)] + dirty
}
