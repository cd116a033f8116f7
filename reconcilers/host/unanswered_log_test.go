package host

import (
	"slices"
	"testing"
)

func TestEachOpenQuestionIsNamedOnce(t *testing.T) {
	var log UnansweredLog
	for _, program := range []string{"docker", "docker", "journalctl", "nginx", "systemctl"} {
		log.AddCall(UnansweredCall{ID: program, Program: program, Brief: program + " ask", Cause: "signal: killed"})
	}
	log.DropCall("systemctl")
	const note = "golem could not read the log: run journalctl: signal: killed."
	log.AddNote(note)
	log.AddNote(note)
	want := []string{note, "golem got no answer from docker ask: signal: killed."}
	if got := log.Take("nginx -t: signal: killed", "docker has failed otherwise"); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if again := log.Take(); again != nil {
		t.Errorf("the log still has %q", again)
	}
}
