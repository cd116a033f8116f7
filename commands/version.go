package commands

import "runtime/debug"

// versionNumber is golem's version. A release has the tag "v" and this number. .ci/package/version reads this line.
const versionNumber = "1.1.0"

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

// versionOf returns versionNumber plus the git commit, if that is known and the build is not a release. A saved plan
// requires the same version, so a build of another commit refuses it.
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
