package main

import (
	"fmt"
	"strings"
	"testing"
)

// events returns the stream of go test -json for lines of an action, a test (- for none), and seconds or output.
func events(lines ...string) string {
	var stream strings.Builder
	for _, line := range lines {
		words := append(strings.SplitN(line, " ", 3), "0")
		last := fmt.Sprintf(`"Elapsed":%s`, words[2])
		if words[0] == "output" {
			last = fmt.Sprintf(`"Output":%q`, words[2]+"\n")
		}
		fmt.Fprintf(&stream, `{"Action":%q,"Package":"p","Test":%q,%s}`+"\n", words[0], strings.Trim(words[1], "-"), last)
	}
	return stream.String()
}

func TestTheReportOfARun(t *testing.T) {
	var eleven []string
	for n := range 11 {
		eleven = append(eleven, fmt.Sprint("run Test", n), fmt.Sprint("pass Test", n, " ", n+1))
	}
	for name, c := range map[string]struct {
		stream     string
		fails      bool
		has, lacks []string
	}{
		"a pass is one line, without its log": {
			stream: events("run TestA", "output TestA chatter", "pass TestA 1", "output - PASS", "pass - 1.5"),
			has:    []string{"ok      1.5s     1 tests  p\n", "1 test functions", "1 passed, 0 failed, 0 skipped"},
			lacks:  []string{"chatter", "PASS"},
		},
		"a failure has its whole log, and not that of its neighbour": {
			stream: events("run TestA", "run TestB", "output TestA first", "output TestB chatter", "output TestA second",
				"pass TestB", "fail TestA 2", "fail - 2"),
			fails: true,
			has:   []string{"--- FAIL: p TestA (2.0s)\nfirst\nsecond\n", "FAIL    2.0s", "Failed:\n  p TestA\n", "1 failed"},
			lacks: []string{"chatter"},
		},
		"a skip is named with its reason": {
			stream: events("run TestA", "pass TestA", "run TestB", "output TestB     b_test.go:1: chatter",
				"output TestB     b_test.go:2: it takes root", "output TestB --- SKIP: TestB (0.00s)", "skip TestB", "pass -"),
			has:   []string{"Skipped:\n  it takes root (1)\n    p TestB\n", "1 skipped"},
			lacks: []string{"chatter"},
		},
		"a test that never ends has its log": {
			stream: events("run TestA", "pass TestA", "run TestB", "output TestB panic: timed out", "output - exit 2", "fail -"),
			fails:  true,
			has:    []string{"--- DID NOT END: p TestB\npanic: timed out\n", "exit 2\n"},
		},
		"a timeout is shown though it comes as the log of a test that passed": {
			stream: events("run TestA", "run TestB", "output TestA panic: test timed out after 1h", "output TestA TestB (1h)", "pass TestA", "fail -"),
			fails:  true,
			has:    []string{"panic: test timed out after 1h\nTestB (1h)\n"},
		},
		"the compiler and the go command are heard": {
			stream: "go: downloading x\n" + `{"ImportPath":"p","Action":"build-output","Output":"a.go:1: undefined\n"}` + "\n" +
				events("fail -"),
			fails: true,
			has:   []string{"go: downloading x\n", "a.go:1: undefined\n"},
		},
		"a saved case that rapid ignores fails": {
			stream: events("run TestA", "output TestA [rapid] ignoring fail file: token too long", "pass TestA", "pass -"),
			fails:  true,
			has:    []string{"--- FAIL: p TestA", "token too long"},
		},
		"a run without a test fails": {stream: events("pass -"), fails: true},
		"the wait for a host is not a test's time": {
			stream: events("run TestA", "run TestA/b") + `{"Action":"attr","Package":"p","Test":"TestA/b","Key":"waited","Value":"1m30s"}` + "\n" +
				events("pass TestA/b 95", "pass TestA 97"),
			has: []string{"   7.0s  p TestA\n"},
		},
		"the ten slowest come in order": {
			stream: events(eleven...),
			has:    []string{"Slowest:\n    11.0s  p Test10\n    10.0s  p Test9\n", "2.0s  p Test1\n\n"},
		},
		"parallel subtests count for their test, and others only once": {
			stream: events("run TestA", "run TestA/a/b", "pause TestA/a/b", "run TestA/c", "pass TestA/c 1",
				"pass TestA/a/b 4", "pass TestA 1"),
			has: []string{"Slowest:\n     5.0s  p TestA\n\n", "1 test functions", "3 passed"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var out strings.Builder
			r := newReport(&out, false)
			if err := r.read(strings.NewReader(c.stream)); err != nil {
				t.Fatal(err)
			}
			if err := r.finish(); (err != nil) != c.fails {
				t.Errorf("it ends with %v", err)
			}
			wantText(t, out.String(), c.has, c.lacks)
		})
	}
}

func wantText(t *testing.T, text string, has, lacks []string) {
	t.Helper()
	for _, part := range has {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in\n%.3000s", part, text)
		}
	}
	for _, part := range lacks {
		if strings.Contains(text, part) {
			t.Errorf("%q is in\n%.3000s", part, text)
		}
	}
}
