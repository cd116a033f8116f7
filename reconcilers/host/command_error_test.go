package host

import (
	"errors"
	"testing"
	"time"
)

func TestAKilledProgramSaysSo(t *testing.T) {
	h := commandHost(t)
	for script, want := range map[string]string{
		"kill -9 $$":                   "run sh: signal: killed",
		"echo working >&2; exit 137":   "run sh: killed (SIGKILL)\nworking",
		"echo working >&2; kill -9 $$": "run sh: signal: killed\nworking",
	} {
		_, err := h.Query(t.Context(), time.Minute, "sh", "-c", script)
		if err == nil || err.Error() != want || !IsKilled(err) || !Retryable(err) {
			t.Errorf("%s: got %q, want %q and a retry", script, err, want)
		}
		if failed, _ := errors.AsType[*CommandError](err); failed.Code != -1 || len(h.Unanswered.Take()) != 1 {
			t.Errorf("%s: the kill counts as an answer, with the code %d", script, failed.Code)
		}
	}
}

func TestAProgramThatWasKilledForMemoryIsNotRetried(t *testing.T) {
	err := &CommandError{Argv: []string{"make"}, Code: -1, Message: "Killed", Err: &KilledError{IsIndirect: true, IsForMemory: true}}
	if cause, _ := Diagnose(err); cause != "run make: killed by the kernel: out of memory" || Retryable(err) {
		t.Errorf("the cause is %q, and retryable is %v", cause, Retryable(err))
	}
}
