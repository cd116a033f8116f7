package fleet

import (
	"slices"
	"strings"
	"sync"
	"testing"
)

func TestAClippedOutputKeepsBothEndsHoweverItIsWritten(t *testing.T) {
	for text, want := range map[string]string{
		"abc": "abc", "abcdefgh": "abcdefgh", "abcdefghi": "abcd\n[golem left out 1 bytes]\nfghi", "abcdefghijklmnop": "abcd\n[golem left out 8 bytes]\nmnop",
	} {
		for size := 1; size <= len(text); size++ {
			o := newClippedOutput(8)
			for chunk := range slices.Chunk([]byte(text), size) {
				o.Write(chunk)
			}
			if got := o.String(); got != want {
				t.Errorf("%s in chunks of %d is kept as %q", text, size, got)
			}
		}
	}
}

func TestOnlyTheLoginsStandardErrorCanAskForThePassword(t *testing.T) {
	const output = sudoPrompt + stderrMarker
	text := "banner\n" + sudoPrompt + stderrMarker + output
	for size := 1; size <= len(text); size++ {
		var login, command strings.Builder
		s := &stderrSplitter{login: &login, command: &command}
		for chunk := range slices.Chunk([]byte(text), size) {
			s.Write(chunk)
		}
		if command.String() != output || strings.Count(login.String(), sudoPrompt) > 1 {
			t.Errorf("in chunks of %d, the login has %q, and the command %q", size, &login, &command)
		}
	}
}

func TestWithoutATerminalExecNamesTheHostsThatStillRun(t *testing.T) {
	was := waitingInterval
	defer func() { waitingInterval = was }()
	waitingInterval /= 10_000
	said := make(chan string, 1)
	f := &Fleet{Hosts: []*Host{{Name: "web1"}, {Name: "web2"}}}
	f.Screen.PrintMessage = func(text string) {
		select {
		case said <- text:
		default:
		}
	}
	defer f.setUp()()
	var running sync.Map
	running.Store(f.targets[1], true)
	defer f.reportRunning(&running)()
	if text := <-said; !strings.HasPrefix(text, "still running after ") || !strings.HasSuffix(text, "s: web2") {
		t.Error(text)
	}
}
