// Package enginetest tests the kind process through whole applies.
package enginetest

import (
	"context"
	"slices"
	"strings"
	"testing"

	"golem/e2e/steady"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// A recordingHost logs the calls of systemctl that change something.
type recordingHost struct {
	*applytest.UnitHost
	t     *testing.T
	calls []string
	// before runs ahead of each logged call.
	before func(call string)
}

func newRecordingHost(t *testing.T) *recordingHost {
	steady.NeedRoot(t, "give files to others")
	h := &recordingHost{UnitHost: applytest.NewUnitHost(t), t: t, before: func(string) {}}
	h.Arrange = func(opened *host.Host) {
		applytest.RunBySystemd(opened, h.Systemd)
		answer := opened.Exec
		opened.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
			words := slices.DeleteFunc(slices.Clone(c.Argv[1:]), func(word string) bool { return strings.HasPrefix(word, "-") })
			if c.Argv[0] == "systemctl" && slices.Contains([]string{"daemon-reload", "start", "restart", "stop"}, words[0]) {
				call := strings.TrimSuffix(strings.Join(words, " "), ".service")
				h.calls = append(h.calls, call)
				h.before(call)
			}
			return answer(ctx, c)
		}
	}
	return h
}

// apply applies the processes in one leaf, and returns the calls and the leaf's outcome.
func (h *recordingHost) apply(glyphs ...*scrolls.Glyph) (calls, outcome string) {
	h.t.Helper()
	h.calls = nil
	report, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("app", glyphs...)), "run")
	if report == nil {
		h.t.Fatal(err)
	}
	return strings.Join(h.calls, ", "), applytest.OutcomesOf(report)
}

// want fails the test unless the leaf succeeds with the given calls.
func (h *recordingHost) want(want string, glyphs ...*scrolls.Glyph) {
	h.t.Helper()
	if calls, outcome := h.apply(glyphs...); calls != want || !strings.HasPrefix(outcome, "app settled") {
		h.t.Errorf("%s, with the calls\n%s, and not\n%s", outcome, calls, want)
	}
}

func processOf(name, program string, more ...any) *scrolls.Glyph {
	attrs := scrolls.Attrs{"name": name, "command": []any{program}}
	for pair := range slices.Chunk(more, 2) {
		attrs[pair[0].(string)] = pair[1]
	}
	return applytest.Glyph("process", attrs)
}

func three(a, b, c string) []*scrolls.Glyph {
	return []*scrolls.Glyph{processOf("a", a), processOf("b", b), processOf("c", c)}
}

const first, second, fails = "/fake/run1", "/fake/run2", "/fake/fail"

func TestAdjacentProcessesReloadSystemdOnce(t *testing.T) {
	h := newRecordingHost(t)
	h.Ctl("enable", "web.service") // so that no directory of links is left for the cleanup, which reloads, too
	h.want("daemon-reload, start a, start b, start c", three(first, first, first)...)
	h.want("daemon-reload, restart a, restart b, restart c", three(second, second, second)...)
	h.want("stop c, stop b, stop a, daemon-reload")
}

func TestAProcessThatFailsToStartRestartsItsNeighboursNoMoreThanAlone(t *testing.T) {
	h := newRecordingHost(t)
	h.apply(three(first, first, first)...)
	unitOfC := h.ReadFile(t, "/etc/systemd/system/c.service")
	calls, outcome := h.apply(three(second, fails, second)...)
	if outcome != "app rolled_back" || strings.Count(calls, "start b") < 4 {
		t.Fatalf("%s, with the calls %s", outcome, calls)
	}
	if strings.Count(calls, "start a") != 2 || strings.Contains(calls, " c") {
		t.Errorf("want a restarted for the change and for its undo, and c left alone: %s", calls)
	}
	h.Content(t, "/etc/systemd/system/c.service", unitOfC)
	h.want("", three(first, first, first)...)
}

func TestAnUndoRestartsAProcessThatStartedWithItsNewFilesBeforeItsTurn(t *testing.T) {
	h := newRecordingHost(t)
	h.apply(three(first, first, first)...)
	h.before = func(call string) {
		if call == "restart a" && len(h.calls) == 2 {
			h.Ctl("restart", "c.service")
		}
	}
	if calls, _ := h.apply(three(second, fails, second)...); strings.Count(calls, "restart c") != 1 {
		t.Errorf("want one restart of c: %s", calls)
	}
}

func TestAProcessThatAnEarlierOnePullsInIsWatched(t *testing.T) {
	h := newRecordingHost(t)
	wantsB := processOf("a", first, "settings", map[string]any{"Wants": "b.service"})
	if calls, outcome := h.apply(wantsB, processOf("b", "/fake/dies")); outcome != "app rolled_back" {
		t.Errorf("%s, with the calls %s", outcome, calls)
	}
}

func TestAProcessStillRestartsAfterALaterOneInItsRestartOn(t *testing.T) {
	h := newRecordingHost(t)
	h.want("daemon-reload, start a, daemon-reload, start b, restart a",
		processOf("a", first, "restart_on", []any{"process:b"}), processOf("b", first))
}

func TestNoProcessStopsBeforeAnEarlierOneHasStarted(t *testing.T) {
	h := newRecordingHost(t)
	h.apply(processOf("b", first))
	if calls, _ := h.apply(processOf("a", fails), processOf("b", first, "state", "stopped")); strings.Contains(calls, "stop b") {
		t.Errorf("the calls are %s", calls)
	}
}
