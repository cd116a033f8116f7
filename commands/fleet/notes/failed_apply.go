package notes

import (
	"errors"
	"slices"
	"time"

	"golem/plan"
	"golem/reconcilers/host"
)

const (
	failedApplyKind = "failed-apply-"
	// failedApplyLifetime is how long a failed apply stops an unattended plain rollback.
	failedApplyLifetime = 10 * time.Minute
)

// A Call identifies an apply or a rollback by its user, its directories and its scrolls.
type Call struct {
	SudoUser string   `json:"sudo_user,omitempty"`
	Dirs     []string `json:"dirs"`              // hashes, since JSON cannot hold every path
	Scrolls  []string `json:"scrolls,omitempty"` // as far as their names are known
	// Run is the id of an apply with --on that began to change hosts. Their journals tell whether it left a revision.
	Run string `json:"run,omitempty"`
}

// NewCall describes the running command. scrollDir is the directory of its path argument, or "".
func NewCall(scrollDir string) Call {
	return Call{SudoUser: host.LoginUser(), Dirs: []string{shortHash(realPath(".")), shortHash(realPath(scrollDir))}}
}

// WithScroll returns the call with one more scroll. It ignores an empty name.
func (c Call) WithScroll(name string) Call {
	if name != "" && !slices.Contains(c.Scrolls, name) {
		c.Scrolls = append(slices.Clip(c.Scrolls), name)
	}
	return c
}

func (c Call) isRelatedTo(other Call) bool {
	return c.SudoUser == other.SudoUser && (overlap(c.Dirs, other.Dirs) || overlap(c.Scrolls, other.Scrolls))
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(text string) bool { return slices.Contains(b, text) })
}

// isInTimer reports whether one of golem's timers started this process: the packaged one, or that of the module pull.
func isInTimer() bool {
	unit := host.ServiceOf("/proc/self/cgroup")
	return unit == "golem.service" || unit == "golem-pull.service"
}

// RecordApply ends the notes of earlier related applies, and writes a new one if this apply failed. It ignores the
// runs of golem's timers, which no rollback follows.
func (s Store) RecordApply(c Call, hasFailed bool, now time.Time) (err error) {
	earlier := readAll[Call](s, failedApplyKind)
	if (!hasFailed && len(earlier) == 0) || isInTimer() {
		return nil
	}
	for _, f := range earlier {
		isOfOtherScroll := len(c.Scrolls) > 0 && len(f.note.Scrolls) > 0 && !overlap(c.Scrolls, f.note.Scrolls)
		if isRelated := c.isRelatedTo(f.note); now.Sub(f.at).Abs() > failedApplyLifetime || (isRelated && !isOfOtherScroll) {
			err = errors.Join(err, remove(f.path))
		} else if isRelated {
			f.note.Dirs = nil // the note goes on to protect its own scroll
			err = errors.Join(err, s.write(f.path, f.note, f.at))
		}
	}
	if hasFailed {
		err = errors.Join(err, s.write(s.pathOf(failedApplyKind, c), c, now))
	}
	return err
}

// FailedApplies returns the recent failed applies that a rollback with the given call may be meant for.
func (s Store) FailedApplies(c Call, now time.Time) (all []Call) {
	for _, f := range readAll[Call](s, failedApplyKind) {
		if c.isRelatedTo(f.note) && now.Sub(f.at).Abs() <= failedApplyLifetime {
			all = append(all, f.note)
		}
	}
	return all
}

// FailedApplyText explains why a rollback stops after a failed apply, and OfferText why it goes on at a terminal.
const (
	FailedApplyText = "Your last apply failed and did not bring the newest release, so it left nothing to roll back."
	OfferText       = FailedApplyText + " This plan goes further back."
)

// GoFurtherText returns a sentence with the command that undoes the release which a rollback has spared. The commit
// may be empty, and so may the command if no release is known.
func GoFurtherText(commit, command string) string {
	switch {
	case command == "":
		return "To go further back, find the revision with golem history, and run golem rollback --to NAME@NUMBER"
	case commit == "":
		return "To undo the present release: " + command
	}
	return "To undo the present release (commit " + plan.ShortCommit(commit) + "): " + command
}
