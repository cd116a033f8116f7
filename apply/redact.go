package apply

import (
	"strings"

	"golem/scrolls"
	"golem/state"
)

// These functions hide secrets. Every message passes through one of them before it reaches a listener or the history.

func (ev *Event) redact(s *scrolls.Secrets) {
	for _, text := range []*string{&ev.Message, &ev.Cause, &ev.Why} {
		*text = s.RedactMessage(*text, scrolls.Key(ev.Key))
	}
}

func (d Activity) redacted(s *scrolls.Secrets) Activity {
	d.What, d.Command = s.RedactMessage(d.What, d.Key), s.RedactMessage(d.Command, d.Key)
	return d
}

func (f *Failure) redact(s *scrolls.Secrets) {
	key := scrolls.Key(f.Key)
	f.Message, f.Cause, f.Hint = s.RedactMessage(f.Message, key), s.RedactMessage(f.Cause, key), s.RedactMessage(f.Hint, key)
	f.attemptCause = s.RedactMessage(f.attemptCause, key)
	if f.undo != nil && s.RedactMessage(f.undo.prefix(), key) != f.undo.prefix() {
		f.undo = nil
	}
	for i := range f.Diagnostics {
		d := &f.Diagnostics[i]
		d.Of = s.RedactMessage(d.Of, key)
		if len(d.Lines) > 0 { // as one text, since a secret may be wrapped
			d.Lines = strings.Split(s.RedactMessage(strings.Join(d.Lines, "\n"), key), "\n")
		}
	}
}

func redactOutcomes(s *scrolls.Secrets, leaves []state.LeafOutcome) {
	for _, leaf := range leaves {
		redactEach(s, leaf.Failures)
	}
}

func redactEach(s *scrolls.Secrets, messages []string) {
	for i, text := range messages {
		messages[i] = s.RedactMessage(text)
	}
}
