package commands

import (
	"runtime/debug"
	"testing"
)

func TestOnlyAReleaseOrAnUnknownCommitHasTheBareVersion(t *testing.T) {
	built := func(module, modified string) *debug.BuildInfo {
		return &debug.BuildInfo{Main: debug.Module{Version: module}, Settings: []debug.BuildSetting{
			{Key: "vcs.revision", Value: "0123456789abcdef"}, {Key: "vcs.modified", Value: modified},
		}}
	}
	for _, c := range []struct {
		info *debug.BuildInfo
		want string
	}{
		{&debug.BuildInfo{Main: debug.Module{Version: "(devel)"}}, versionNumber},
		{built("v"+versionNumber, "false"), versionNumber},
		{built("v"+versionNumber+"+dirty", "true"), versionNumber + "+0123456789ab.dirty"},
		{built("v0.0.0-20260101000000-0123456789ab", "false"), versionNumber + "+0123456789ab"},
	} {
		if got := versionOf(c.info); got != c.want {
			t.Errorf("a build of %s has the version %s, want %s", c.info.Main.Version, got, c.want)
		}
	}
}
