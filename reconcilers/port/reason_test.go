package port_test

import (
	"strings"
	"testing"

	"golem/reconcilers/port"
	"golem/scrolls"
)

func TestAddNoteAppendsToTheReasonFieldButNotToTheCauseField(t *testing.T) {
	c := port.Change{Reason: "it leads to /a; old"}
	c.AddNote("a note")
	c.AddNote("another")
	if c.Cause != "it leads to /a; old" || c.Reason != "it leads to /a; old; a note; another" {
		t.Errorf("after two notes: %+v", c)
	}
	if c.SetCause("it is gone"); c.Reason != "it is gone; a note; another" {
		t.Errorf("with another cause: %q", c.Reason)
	}
	var bare port.Change
	bare.AddNote("a note")
	if bare.AddNote("another"); bare.Cause != "" || bare.Reason != "a note; another" {
		t.Errorf("without a cause: %+v", bare)
	}
}

func TestAllPartsOfAReasonAreRedacted(t *testing.T) {
	var secrets scrolls.Secrets
	secrets.Add(&scrolls.Glyph{Key: "link:/l", Attrs: scrolls.Attrs{"target": "hunter2-secret"}, Secret: []string{"target"}})
	recorded := port.Change{Reason: "it leads to hunter2-secret"}
	recorded.AddNote("it was hunter2-secret")
	turn := port.Turn{Changes: []port.Change{recorded, {Reason: "hunter2-secret", Cause: "hunter2-secret"}}}
	turn.RedactWith(&secrets)
	for _, c := range turn.Changes {
		if text := port.JoinReasons(append([]string{c.Reason, c.Cause}, c.Notes...)...); strings.Contains(text, "hunter2") {
			t.Errorf("a secret shows: %s", text)
		}
	}
}
