package commands

import (
	"fmt"
	"os"
	"strings"

	"golem/commands/command"
	"golem/commands/fleet/notes"
)

// noteRejectedApply notes an apply with an invalid command line as failed, because a script's rollback follows it like
// any other failure. The command line may not parse, so this function looks for the few flags that it needs.
func (a *app) noteRejectedApply() {
	values := map[string]string{"--state": os.Getenv("GOLEM_STATE")}
	for i, arg := range a.args {
		name, value, hasValue := strings.Cut(arg, "=")
		if !hasValue && i+1 < len(a.args) {
			value = a.args[i+1]
		}
		values[name] = value
	}
	store := notes.OfUser()
	if _, isRemote := values["--on"]; !isRemote {
		journal, err := command.ResolveJournalPath(values["--state"], values["--root"])
		if err != nil {
			return // a rollback finds no journal either
		}
		store = notes.BesideJournal(journal)
	}
	if err := store.RecordApply(notes.NewCall("").WithScroll(values["--name"]), true, command.Now()); err != nil {
		a.ui.PrintError(fmt.Errorf("note this apply for golem rollback: %w", err))
	}
}
