package commands

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"golang.org/x/term"

	"golem/apply"
	"golem/commands/internal/display"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/state"
)

// streamsJournal reports whether the command is golem state backup - or golem state restore -.
func (s *session) streamsJournal() bool {
	return (s.FullName() == "golem state backup" || s.FullName() == "golem state restore") && s.Args().First() == "-"
}

// checkJournalStream refuses a "-" that cannot carry a backup.
func (s *session) checkJournalStream() error {
	switch backs := s.Name == "backup"; {
	case !s.streamsJournal():
	case backs && s.Bool("json"):
		return misuse(s.Command, "--json does not go with -: the backup itself goes to standard output")
	case backs && term.IsTerminal(int(s.out.Fd())):
		return misuse(s.Command, "- writes the backup to standard output, and that is a terminal; redirect it, or name a file")
	case !backs && term.IsTerminal(int(s.stdin.Fd())):
		return misuse(s.Command, "- reads the backup from standard input, and that is a terminal; redirect it, or name a file")
	}
	return nil
}

// stateBackup copies the journal, which another golem may be writing.
func (s *session) stateBackup(context.Context) error {
	if err := s.checkJournalStream(); err != nil {
		return err
	}
	r, err := s.readForeign()
	if err != nil {
		return err
	}
	if !r.Exists() {
		return errors.Join(noJournal("back up the journal", s.journal), r.Close())
	}
	if s.streamsJournal() {
		return errors.Join(r.CopyTo(s.out), r.Close())
	}
	did, err := r.Copy(s.Args().First())
	if err = errors.Join(err, r.Close()); err != nil {
		return err
	}
	return s.tell(s.Bool("json"), "backup", did, func(out *plan.Printer) error {
		return out.Say("Copied: the whole journal is in %s (%s). It holds secrets of this host.", plan.Printable(did.File), port.BytesText(did.Bytes))
	})
}

// restoreCopy restores the journal from a file, or for "-" from standard input.
func (s *session) restoreCopy(file string, o state.Options) error {
	if file != "-" {
		return state.Restore(s.journal, file, o)
	}
	if err := s.checkJournalStream(); err != nil {
		return err
	}
	return state.RestoreFrom(s.journal, "standard input", s.stdin, o)
}

// stateRestore makes a journal of a copy, where there is none.
func (s *session) stateRestore(ctx context.Context) error {
	o := s.options()
	o.Interrupt = ctx.Done()
	oldLog := state.OldLog(s.journal)
	if err := s.restoreCopy(s.Args().First(), o); err != nil {
		return err
	}
	unknown, machine, err := s.settleRestored(o)
	if err != nil {
		return err
	}
	text := fmt.Sprintf("Restored: the journal is at %s. golem plan shows what has changed on the host since.", s.journal)
	if oldLog != "" {
		text += fmt.Sprintf(" The earlier journal had left its log, which is now %s.", oldLog)
	}
	if len(unknown) > 0 {
		text += fmt.Sprintf(" The backup was made during a run; whether these were changed is unknown: %s.", strings.Join(unknown, ", "))
	}
	if machine != o.Machine {
		text += " It was made on another machine, or before this one was installed anew: if this host is to go on with it, run golem state rebind."
	}
	return display.Sentence(text)(s.printer())
}

// settleRestored settles what was under way in a copy, wherever that was made.
func (s *session) settleRestored(o state.Options) (unknown []string, machine string, err error) {
	r, err := s.readForeign()
	if err != nil {
		return nil, "", err
	}
	machine, err1 := r.Meta("machine")
	root, err2 := r.Meta("root")
	if err := errors.Join(err1, err2, r.Close()); err != nil {
		return nil, "", err
	}
	o.Machine, o.Root = machine, root
	journal, err := state.Open(s.journal, o)
	if err != nil {
		return nil, "", err
	}
	unknown, err = apply.Restored(journal)
	return unknown, machine, errors.Join(err, journal.Close())
}
