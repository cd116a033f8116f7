package git

import (
	"context"
	"errors"
	"fmt"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// A blockedError says why a checkout needs a person.
type blockedError struct {
	summary string
	action  string // "move /srv/app from commit … to …"
	cause   string
	hint    string
}

func (e *blockedError) Error() string { return e.action + ": " + e.cause }

// Hint returns the way out.
func (e *blockedError) Hint() string { return e.hint }

// stopLeaf returns the error so that it stops only the checkout's leaf. attr is the argument that it points at.
func (e *blockedError) stopLeaf(attr string) error {
	return &port.UnavailableError{Err: &port.AttrError{Attr: attr, Summary: e.summary, Err: e}}
}

// cannotMove returns the error for work that is in the way of a move.
func (r runner) cannotMove(from, to, cause, hint string) *blockedError {
	return &blockedError{"Checkout has local changes", fmt.Sprintf("move %s from commit %s to %s", host.Quoted(r.dir), short(from), short(to)), cause, hint}
}

// unreadable returns the error for a checkout that git fails on; nil for no error.
func unreadable(path string, err error) error {
	if err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	e := &blockedError{
		"Checkout cannot be read", "read git:" + host.Quoted(path), err.Error(),
		fmt.Sprintf("golem leaves it as it is. Repair it (git -C %s fsck), or move it away, then run golem again", host.Quoted(path)),
	}
	if errors.Is(err, errNoGit) {
		e.cause, e.hint = "there is no git on this host", "install git, then run golem again"
	}
	return e.stopLeaf("path")
}
