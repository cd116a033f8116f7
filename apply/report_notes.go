package apply

import (
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/system/apparmor"
	"golem/reconcilers/verify/effect"
)

// addClosingNotes adds to the report the notes of the leaves, and the events that no leaf reports: kills for memory, denials, unloaded
// profiles, missing SELinux labels, and the questions that golem could not get answered.
func (e *engine) addClosingNotes() {
	r, kernel := e.report, e.kernelLog.End()
	if !r.Ran() { // such a report is not printed, so the command warns of open questions instead
		return
	}
	r.addHintsOfChanges()
	failures := r.failureMessages()
	text := strings.Join(failures, "\n")
	for _, logged := range r.LoggedErrors {
		text += "\n" + logged.Line
	}
	if len(failures) > 0 || strings.Contains(strings.ToLower(text), "permission denied") {
		for _, denial := range kernel.Denials(text) {
			r.LoggedErrors = append(r.LoggedErrors, effect.LoggedError{Unit: "kernel", Line: e.Host.Secrets.Redact(denial)})
		}
	}
	notes := e.Host.Unanswered.Take(append(failures, r.Notes...)...)
	notes = append(append(notes, apparmor.Of(e.Host).Unloaded()...), kernel.Kills()...)
	for _, l := range r.Leaves {
		if l.Outcome != RolledBack {
			notes = append(notes, l.notes...)
		}
	}
	if err := e.Host.Run.Unlabelled; err != nil {
		notes = append(notes, "golem could not "+err.Error()+". To correct that, "+phrases.HintOf(err)+".")
	}
	redactEach(&e.Host.Secrets, notes)
	r.Notes = append(r.Notes, notes...)
}

// failureMessages returns the errors of the leaves, and the checks that the run broke.
func (r *Report) failureMessages() []string {
	messages := append(failureLines(r.Worse), failureLines(r.RolledBackFor)...)
	for _, leaf := range r.Leaves {
		for _, f := range leaf.Failures {
			messages = append(messages, f.Message)
		}
	}
	return messages
}
