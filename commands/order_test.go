package commands

import (
	"strings"
	"testing"
)

func TestTheCommandIsFoundBehindCommonFlags(t *testing.T) {
	for line, want := range map[string]string{
		"plan": "plan", "--root plan apply": "apply", "--root=/x --no-color plan apply": "plan",
		"": "", "--root": "", "--target plan apply": "", "--help plan": "", "-- plan": "", "--no-color complete": "",
	} {
		if got := firstWord(strings.Fields(line)); got != want {
			t.Errorf("golem %s: the command is %q, not %q", line, got, want)
		}
	}
}
