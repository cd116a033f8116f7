package commands

import (
	"fmt"
	"path/filepath"

	"golem/commands/internal/fleet"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// With --on, each host saves and applies an ordinary plan file. Package fleet keeps them in one file on this machine.

// namesSavedPlan reports whether the command is golem apply PLANFILE or golem show PLANFILE.
func (s *session) namesSavedPlan() bool {
	return (s.FullName() == "golem apply" || s.FullName() == "golem show" && s.Args().Len() < 2) && plan.IsSaved(s.Args().First())
}

// giveSaved opens the plan file that the command names for a fleet, if it has a plan for each of the hosts.
func (s *session) giveSaved(f *fleet.Fleet) error {
	if s.Name == "apply" {
		if err := s.checkSavedFlags(); err != nil {
			return err
		}
	}
	file := s.Args().First()
	saved, err := fleet.OpenPlanFile(file)
	if err != nil {
		return err
	}
	for _, h := range f.Hosts {
		if !saved.Has(h.Name) {
			saved.Close()
			return port.WithHint(fmt.Sprintf("read the plan file %s: it has no plan for %s", file, h.Name), "it has plans for "+saved.Hosts())
		}
	}
	f.Saved, f.Command.Args, f.Command.Unattended = saved, nil, true // it was approved
	return nil
}

// checkSavedHere refuses a plan file of --on, in a command without it.
func (s *session) checkSavedHere(file string) error {
	saved, err := fleet.OpenPlanFile(file)
	if err != nil {
		return err
	}
	defer saved.Close()
	if hosts := saved.Hosts(); hosts != "" {
		return port.WithHint(fmt.Sprintf("read the plan file %s: it has the plans of other hosts", file),
			fmt.Sprintf("name them as for the plan, or some of them: golem --on %s %s %s", hosts, s.Name, file))
	}
	return nil
}

// notingSources returns an Options.Note that passes on the files that a scroll is made of. The inventory is one of them,
// and the user's key is none: somebody else may apply the plan.
func (s *session) notingSources(note func(path string)) func(string) {
	if s.inventory != nil {
		if path, err := scrolls.Abs(s.inventory.Path); err == nil {
			note(path)
			note(filepath.Join(filepath.Dir(path), scrolls.OutputsFile))
		}
	}
	key, _ := scrolls.Abs(s.String("identity")) // the load tells what is wrong with it
	return func(path string) {
		if path != key {
			note(path)
		}
	}
}
