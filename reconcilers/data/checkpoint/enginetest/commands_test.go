package enginetest

import (
	"errors"
	"strconv"
	"strings"

	"golem/apply"
	"golem/apply/revisions"
	"golem/plan"
)

// optionsOf reads a command like "golem rollback --data-from 3 --target shop".
func optionsOf(command string) apply.Options {
	back, words := &revisions.Back{WithData: true}, strings.Fields(command)
	var targets []string
	for i, word := range words {
		switch word {
		case "--target":
			targets = append(targets, words[i+1])
		case "--data-from":
			var err error
			if back.DataFrom, err = strconv.Atoi(words[i+1]); err != nil {
				back.DataID = words[i+1]
			}
		}
	}
	return apply.Options{Back: back, Choice: plan.MakeChoice(targets, nil)}
}

func (s *shop) runCommand(command string) (*apply.Report, error) { return s.run(optionsOf(command)) }

// planOf returns the plan of a rollback with data, which must not be refused.
func (s *shop) planOf(command string) *plan.Plan {
	s.t.Helper()
	o := optionsOf(command)
	o.Approve = func(*plan.Plan) (bool, error) { return false, nil }
	r, err := s.run(o)
	if err != nil && !errors.Is(err, apply.ErrDeclined) {
		s.t.Fatalf("%s fails: %v", command, err)
	}
	return r.Plan
}

// wayBack returns the command that golem status prints, or "".
func (s *shop) wayBack() (command string) {
	s.must(s.On(nil, func(o apply.Options) (err error) {
		_, command, err = revisions.FindWayBack(o.Host, o.Journal, "run")
		return err
	}))
	return command
}

// runTimer is the timer's run while the scroll has a version.
func (s *shop) runTimer(version string) (*apply.Report, error) {
	o := apply.Options{Scroll: s.scrollOf(version), Unattended: true, NoRepeat: true}
	o.Run.Command, o.Run.Digest = "apply", version
	return s.run(o)
}
