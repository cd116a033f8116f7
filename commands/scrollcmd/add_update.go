package scrollcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golem/commands/command"
	"golem/commands/modules"
	"golem/internal/phrases"
	"golem/plan"
)

// An updateResult is the outcome of golem add --update for one copy of a module.
type updateResult struct {
	Name      string             `json:"name"`
	Dir       string             `json:"dir"`
	Outcome   string             `json:"outcome"` // current, updated, conflict or failed
	Files     []modules.Change   `json:"files"`
	Conflicts []modules.Conflict `json:"conflicts"`
}

// updateCopies updates the module in dir/modules/name, or all modules there if name is "". It continues after failures.
func updateCopies(env *command.Env, all []modules.Module, name, dir, release string) error {
	dir = filepath.Join(dir, "modules")
	names := []string{name}
	if name == "" {
		var err error
		if names, err = namesInDir(dir); err != nil {
			return fmt.Errorf("update modules: %w", err)
		}
	}
	var results []updateResult
	var failures []error
	for _, name := range names {
		result, err := updateCopy(all, filepath.Join(dir, name), release)
		if result != nil {
			results = append(results, *result)
		}
		if err != nil {
			failures = append(failures, fmt.Errorf("update %s: %w", result.Dir, err))
		}
	}
	if len(results) == 0 {
		return phrases.WithHint(fmt.Sprintf("update modules: there is no copy of a module of golem's in %s", filepath.Join(dir, name)),
			"run golem add --update in the scroll's directory, or golem add --update NAME DIR")
	}
	err := env.UI.PrintResult("modules", results, func(out *plan.Printer) error { return out.Printf("%s", formatUpdates(out, results)) })
	return errors.Join(append(failures, err)...)
}

func namesInDir(dir string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, err
}

// updateCopy updates one directory. The result is nil if the directory is not a copy of a module.
func updateCopy(all []modules.Module, dir, release string) (*updateResult, error) {
	result := &updateResult{Name: filepath.Base(dir), Dir: dir, Outcome: "failed", Files: []modules.Change{}, Conflicts: []modules.Conflict{}}
	c, err := modules.ReadCopy(all, dir, release)
	if err != nil {
		return result, err
	} else if c == nil {
		return nil, nil
	}
	changes, err := c.Update(release)
	result.Name, result.Files = c.Module.Name, append(result.Files, changes...)
	var conflict *modules.ConflictError
	switch {
	case errors.As(err, &conflict):
		result.Outcome, result.Conflicts = "conflict", conflict.Conflicts
	case err != nil:
	case c.Age == modules.Current:
		result.Outcome = "current"
	default:
		result.Outcome = "updated"
	}
	return result, err
}

// formatUpdates lists the outcome for each copy. The conflicts come last, directly above the errors that they cause.
func formatUpdates(out *plan.Printer, results []updateResult) string {
	var list, conflicts strings.Builder
	next := ""
	for _, r := range results {
		outcome := out.Bad("not updated")
		switch r.Outcome {
		case "current":
			outcome = "up to date"
		case "updated":
			outcome, next = out.Good("updated"), "\nNo host has changed yet: golem plan shows what the update would do.\n"
		}
		fmt.Fprintf(&list, "%s: %s\n", out.Bold(plan.Printable(r.Dir)), outcome)
		for _, change := range r.Files {
			fmt.Fprintf(&list, "  %-9s %s\n", change.Action, plan.Printable(change.File))
		}
		for _, c := range r.Conflicts {
			conflicts.WriteString(formatConflict(out, r.Dir, c))
		}
	}
	return list.String() + next + conflicts.String()
}

func formatConflict(out *plan.Printer, dir string, c modules.Conflict) string {
	var b strings.Builder
	place := filepath.Join(dir, c.File)
	if c.Line > 0 {
		place += fmt.Sprintf(":%d", c.Line)
	}
	fmt.Fprintf(&b, "\n%s: %s\n", out.Bold(plan.Printable(place)), plan.Printable(c.Reason))
	for _, side := range []struct{ whose, diff string }{{"your", c.Yours}, {"golem's", c.Golems}} {
		if side.diff != "" {
			fmt.Fprintf(&b, "  %s change:\n", side.whose)
		}
		for line := range strings.Lines(side.diff) {
			colour := out.Good
			if line[0] == '-' {
				colour = out.Bad
			}
			fmt.Fprintf(&b, "    %s\n", colour(plan.Printable(strings.ReplaceAll(strings.TrimSuffix(line, "\n"), "\t", "    "))))
		}
	}
	return b.String()
}
