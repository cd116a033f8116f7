package git

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// A blockedError reports a problem with a checkout that the user has to resolve, like local changes.
type blockedError struct {
	summary string
	action  string // "move /srv/app from commit … to …"
	cause   string
	hint    string
}

func (e *blockedError) Error() string { return e.action + ": " + e.cause }

// Hint explains how to resolve the problem.
func (e *blockedError) Hint() string { return e.hint }

// stopLeaf wraps the error so that only the checkout's group of glyphs (leaf) fails, and not the whole plan. attr is the
// argument that the message points to.
func (e *blockedError) stopLeaf(attr string) error {
	return &port.UnavailableError{Err: &port.AttrError{Attr: attr, Summary: e.summary, Err: e}}
}

// cannotMove returns the error for local changes that prevent switching to another commit.
func (r runner) cannotMove(from, to, cause, hint string) *blockedError {
	return &blockedError{"Checkout has local changes", fmt.Sprintf("move %s from commit %s to %s", host.Quoted(r.dir), short(from), short(to)), cause, hint}
}

// unreadable wraps an error from reading a checkout with a hint on repairing it. It returns nil if err is nil.
func unreadable(path string, err error) error {
	if err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	e := &blockedError{
		"Checkout cannot be read", "read git:" + host.Quoted(path), err.Error(),
		fmt.Sprintf("golem leaves it as it is. Repair it (git -C %s fsck), or move it away, then run golem again", host.Quoted(path)),
	}
	if strings.Contains(e.cause, "Permission denied") {
		e.hint = fmt.Sprintf("git runs there as the checkout's owner, who must be able to read all of it: chown -R --reference=%s %[1]s", host.Quoted(path))
	}
	if errors.Is(err, errNoGit) {
		e.cause, e.hint = "there is no git on this host", `install git, or declare apt "git" {} in an earlier leaf; then run golem again`
	}
	return e.stopLeaf("path")
}
