package modules

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golem/internal/phrases"
	"golem/scrolls"
)

// An Action is the kind of change that an update makes to a file.
type Action string

const (
	Added    Action = "added"
	Replaced Action = "replaced"
	Merged   Action = "merged"
	Removed  Action = "removed"
)

// A Change is one file that an update changes.
type Change struct {
	File   string `json:"file"` // relative to the copy
	Action Action `json:"action"`

	text string
}

// A ConflictError reports that the user's edits of a copy cannot be merged with golem's changes.
type ConflictError struct{ Conflicts []Conflict }

func (e *ConflictError) Error() string {
	return "your edits conflict with golem's; nothing was written"
}

// Hint suggests how to resolve the conflicts.
func (e *ConflictError) Hint() string {
	return "take those edits back, run the update, and make them again in the new text"
}

// Update upgrades the copy to this golem's version of the module, keeping the user's edits. On a ConflictError it
// writes nothing.
func (c *Copy) Update(version string) ([]Change, error) {
	var changes []Change
	for _, f := range MissingAttributes(c.Dir) {
		changes = append(changes, Change{f.Name, Added, f.Text})
	}
	switch isComplete := c.Age == Current && c.GolemVersion != ""; { // up to date, and the OriginFile exists
	case isComplete && len(changes) == 0:
		return nil, nil
	case isComplete:
		if err := c.writeChanges(changes); err != nil {
			return nil, err
		}
		return changes, nil
	case c.Age == Newer:
		return nil, phrases.WithHint(fmt.Sprintf("it is from a newer golem (%s; this is %s); nothing was written", c.GolemVersion, version), "upgrade golem")
	}
	var conflicts []Conflict
	for _, name := range fileNames(c.base, c.Module.files) {
		change, found, err := c.planFileUpdate(name)
		if err != nil {
			return nil, err
		}
		conflicts = append(conflicts, found...)
		if change.Action != "" {
			changes = append(changes, change)
		}
	}
	if len(conflicts) > 0 {
		return nil, &ConflictError{conflicts}
	}
	from, err := c.Module.Origin(version)
	if err != nil {
		return nil, err
	}
	// Write the OriginFile last, so that an interrupted update can be run again.
	if err := c.writeChanges(append(changes, Change{from.Name, Replaced, from.Text})); err != nil {
		return nil, err
	}
	return changes, nil
}

// planFileUpdate computes the change to one file. Its Action is empty if the file stays as it is.
func (c *Copy) planFileUpdate(name string) (Change, []Conflict, error) {
	base, wasShipped := c.base[name]
	yours, exists := c.onDisk.files[name]
	golems, isShipped := c.Module.files[name]
	conflict := func(reason string) (Change, []Conflict, error) {
		return Change{}, []Conflict{{File: name, Reason: reason, Yours: formatEdits(base, lineEdits(base, yours)...)}}, nil
	}
	switch {
	case wasShipped == isShipped && base == golems, exists == isShipped && yours == golems:
		return Change{}, nil, nil
	case !exists && !wasShipped:
		return Change{name, Added, golems}, nil, nil
	case !exists && name == Readme:
		return Change{}, nil, nil
	case !exists:
		return conflict("you deleted it, and golem changed it")
	case !isRegular(filepath.Join(c.Dir, name)):
		return conflict("golem changed it, and yours is not a regular file")
	case !wasShipped:
		return conflict("you added it, and golem now has a file of this name")
	case yours == base && isShipped:
		return Change{name, Replaced, golems}, nil, nil
	case yours == base:
		return Change{name, Removed, ""}, nil, nil
	case !isShipped:
		return conflict("you edited it, and golem no longer has it")
	}
	text, conflicts, err := merge(name, base, yours, golems)
	if err != nil || len(conflicts) > 0 {
		return Change{}, conflicts, err
	}
	if filepath.Ext(name) == ".hcl" { // check the merged syntax: both sides may have added the same argument
		if _, err := scrolls.Format([]byte(text), name); err != nil {
			return conflict("the merged file would not be valid: " + err.Error())
		}
	}
	return Change{name, Merged, text}, nil, nil
}

func isRegular(file string) bool {
	info, err := os.Lstat(file)
	return err == nil && info.Mode().IsRegular()
}

// writeChanges stages all new files before it replaces any, so that a full disk leaves the copy intact.
func (c *Copy) writeChanges(changes []Change) (err error) {
	staging, err := os.MkdirTemp(c.Dir, ".golem-update-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(staging)) }()
	staged := func(i int) string { return filepath.Join(staging, fmt.Sprint(i)) }
	for i, change := range changes {
		if err := c.stageFile(change, staged(i)); err != nil {
			return fmt.Errorf("write %s: %w", change.File, err)
		}
	}
	for i, change := range changes {
		if file := filepath.Join(c.Dir, change.File); change.Action == Removed {
			err = os.Remove(file)
		} else {
			err = os.Rename(staged(i), file)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// stageFile writes a file's new text to temp, with the existing file's mode and line endings.
func (c *Copy) stageFile(change Change, temp string) error {
	file, text := filepath.Join(c.Dir, change.File), change.text
	if c.onDisk.usesCRLF[change.File] {
		text = strings.ReplaceAll(text, "\n", "\r\n")
	}
	f, err := os.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	info, err := os.Stat(file)
	if errors.Is(err, fs.ErrNotExist) {
		return os.MkdirAll(filepath.Dir(file), 0o755)
	} else if err != nil {
		return err
	}
	return os.Chmod(temp, info.Mode().Perm())
}
