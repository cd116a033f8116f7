package enginetest

import (
	"strings"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestAUnitThatNoBootStartsGetsAWarningOnlyInTheRunThatStartsIt(t *testing.T) {
	const install = "[Install]\nWantedBy=multi-user.target\n"
	own := func(text string) *scrolls.Glyph {
		return applytest.FileGlyph("/etc/systemd/system/own.service", "[Service]\nExecStart=/fake/run\n"+text)
	}
	service := applytest.Service
	for name, c := range map[string]struct {
		glyphs []*scrolls.Glyph
		want   string
	}{
		"written and started": {[]*scrolls.Glyph{own(install), service("own", "state", "running")}, "Write enabled = true"},
		"found and started":   {[]*scrolls.Glyph{service("docker", "state", "running")}, "Write enabled = true"},
		"only enabled":        {[]*scrolls.Glyph{own(install), service("own", "enabled", true)}, `write state = "running"`},
		"both":                {[]*scrolls.Glyph{own(install), service("own", "state", "running", "enabled", true)}, ""},
		"disabled on purpose": {[]*scrolls.Glyph{own(install), service("own", "state", "running", "enabled", false)}, ""},
		"nothing to enable":   {[]*scrolls.Glyph{own(""), service("own", "state", "running")}, ""},
		"a job for the boot":  {[]*scrolls.Glyph{service("filter", "enabled", true)}, ""},
		"started by a socket": {[]*scrolls.Glyph{service("web.socket", "state", "running", "enabled", true), service("web", "state", "running")}, ""},
		"wanted by a later unit": {[]*scrolls.Glyph{
			own(install), service("own", "state", "running"),
			applytest.FileGlyph("/etc/systemd/system/top.service", "[Unit]\nWants=own.service\n[Service]\nExecStart=/fake/run\n"+install),
			service("top", "state", "running", "enabled", true),
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			h := applytest.NewUnitHost(t)
			got := ""
			for _, w := range h.Declare(c.glyphs...).Warnings {
				got += w.Message
			}
			if !strings.Contains(got, c.want) || (c.want == "" && got != "") {
				t.Errorf("the warning is %q, want %q", got, c.want)
			}
			if again := h.Declare(append(c.glyphs, applytest.FileGlyph("/etc/more", "x"))...).Warnings; len(again) > 0 {
				t.Errorf("the next run warns, too: %v", again)
			}
		})
	}
}

func TestStartingAUnitThatIsEnabledAlreadyGetsNoWarning(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("enable", "docker.service")
	if all := h.Declare(applytest.Service("docker", "state", "running")).Warnings; len(all) > 0 {
		t.Error(all)
	}
}
