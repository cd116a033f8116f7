package commands

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"golem/commands/internal/fleet"
	"golem/commands/internal/status"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// stampRun notes for golem status how a run ended. failed is its error.
func (s *session) stampRun(failed error) {
	if !s.countsAsRun(failed) {
		return
	}
	stamp := status.Stamp{Run: status.Run{Command: s.Name, Outcome: status.Unchanged}}
	if s.Name == "apply" && s.job == nil {
		stamp.Source, _ = scrolls.Abs(s.Args().First()) // without it, only the journal tells which scroll a path has
	}
	name, err := s.stampedScroll(&stamp, failed)
	if failed != nil {
		stamp.Outcome, stamp.Failed = status.Refused, true
		stamp.Cause, stamp.Hint = s.whyFailed(failed)
	}
	if r := s.report; r != nil && r.Plan != nil && stamp.Revision > r.Plan.Revision {
		stamp.Outcome = "" // the revision has it
	}
	isOfNoScroll := s.Name == "apply" && failed != nil && stamp.Revision == 0
	switch {
	case err != nil:
	case isOfNoScroll:
		if isWrongPath := errors.Is(failed, scrolls.ErrNoScroll) || errors.Is(failed, fs.ErrNotExist); !isWrongPath {
			err = stamp.Write(s.journal, status.NoScroll, clock())
		}
	case name != "":
		if err = stamp.Write(s.journal, name, clock()); err == nil && s.Name == "apply" {
			err = status.RemoveStamp(s.journal, status.NoScroll)
		}
	}
	if err != nil && failed == nil { // a failed run has told of its full disk already
		s.print(fmt.Errorf("note this run for golem status: %w", err))
	}
}

// countsAsRun reports whether a run says how its scroll is. A mistake that a person saw does not, nor does a run that had to
// give way. A part with nothing to do must not hide the failure of the whole.
func (s *session) countsAsRun(failed error) bool {
	switch {
	case s.report != nil && s.report.Ran():
		return true
	case failed == nil:
		return s.choice() == nil
	case s.undoes():
		return false
	case errors.Is(failed, fleet.ErrHeld), errors.As(failed, new(*usageError)):
		return false
	case s.job != nil && errors.As(failed, new(*oldCheckoutError)): // the other machine is behind, and not this host
		return false
	}
	return s.isUnattended() && (exitOf(failed) == exitError || exitOf(failed) == exitPartial)
}

// stampedScroll returns the name of the run's scroll, or "", and sets the stamp's revision. A scroll that does not load is
// known by its path.
func (s *session) stampedScroll(stamp *status.Stamp, failed error) (name string, err error) {
	if r := s.report; failed == nil && r != nil {
		stamp.Revision = r.Revision
		return r.Name, nil
	}
	name = cmp.Or(s.lineage, s.String("name"))
	if upgrades(s.Command) {
		name = port.UpgradeLineage
	}
	err = s.reading(func(r *state.Reader) error {
		snap, err := r.Names()
		if err != nil {
			return err
		}
		for _, known := range slices.Sorted(maps.Keys(snap.Lineages)) {
			last := cmp.Or(status.ReadStamp(s.journal, known), &status.Stamp{})
			hasThisPath := stamp.Source != "" && (stamp.Source == last.Source || stamp.Source == snap.Lineages[known].Source)
			if name == "" && hasThisPath {
				name = known
			}
		}
		stamp.Revision = snap.Revision(name)
		return nil
	})
	return name, err
}

// whyFailed returns one line about a run's failure, and the next step.
func (s *session) whyFailed(failed error) (cause, hint string) {
	cause, hint = failed.Error(), port.HintOf(failed)
	if errors.As(failed, new(exitCode)) && s.report != nil {
		cause = "it is not done"
		if all := s.report.HostRun().Failures; len(all) > 0 {
			cause, hint = all[0].Cause, all[0].Hint
		}
	}
	again := []string{"golem", "plan"}
	if upgrades(s.Command) {
		again = append(again, "--upgrade")
	} else if path, err := scrolls.Abs(s.Args().First()); err == nil && s.job == nil {
		again = append(again, path)
	}
	return s.oneLine(cause), s.oneLine(cmp.Or(hint, host.CommandText(again)))
}

// oneLine returns a message as one short line, redacted.
func (s *session) oneLine(message string) string {
	line, _, _ := strings.Cut(strings.Replace(s.redactor().RedactMessage(message), ":\n", ": ", 1), "\n")
	return host.ShortenLine(line)
}
