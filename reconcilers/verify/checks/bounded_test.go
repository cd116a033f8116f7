package checks_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/verify/checks"
)

// What a program says is told as far as somebody can read it, the first and the last of
// each line.
func TestLongProgramOutputIsTruncatedInErrors(t *testing.T) {
	long := "first " + strings.Repeat("ä ", 5000) + "last"
	failed := &host.CommandError{Argv: []string{"sh"}, Code: 3, Message: long, Err: errors.New("exit status 3")}
	for _, text := range []string{failed.Error(), fmt.Sprint(host.Diagnose(&checks.Error{Kind: "command", Err: failed}))} {
		if n := len([]rune(text)); n > 3*host.MaxDiagnosticWidth || !strings.Contains(text, "run sh: first ä") || !strings.Contains(text, "ä last") {
			t.Errorf("%d runes: %.60s", n, text)
		}
	}
	failed.Message = strings.Repeat(long+"\n", 5000)
	if n := len([]rune(failed.Error())); n > (host.MaxDiagnosticLines+1)*host.MaxDiagnosticWidth {
		t.Errorf("of many lines, %d runes", n)
	}
	failed.Message = "first\nlast\n"
	if text := failed.Error(); text != "run sh: first\nlast" {
		t.Errorf("it says %q", text)
	}
}
