package user

import (
	"context"
	"errors"
	"fmt"

	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/system/sshd"
	"golem/scrolls"
)

// MayExpire reports whether a managed user who is no leaver has an account or a password that expires.
// It is false if the account files are not readable, as without root.
func MayExpire(w *port.World, g *scrolls.Glyph, name string) bool {
	all, err := passwd.Read(w)
	if err != nil || isLeaver(g) {
		return false
	}
	shadow, _ := all.Line(passwd.ShadowFile, name)
	return sshd.MayExpire(shadow)
}

// CheckHealth is a part of the port.ResourceType. It fails while another account accepts a leaver's key, and for any other
// user whose login by key expires.
func (userReconciler) CheckHealth(ctx context.Context, w *port.World, g *scrolls.Glyph, name string) error {
	if HasLeaverKeys(w, name) || !MayExpire(w, g, name) {
		return checkLeaver(ctx, w, name)
	}
	message, err := sshd.New(w.Host).KeyExpiry(ctx, name, g != nil && userArgumentsOf(g.Attrs).hasExpires)
	if err != nil || message == "" {
		return err
	}
	return errors.New(message)
}

// describeCheck is Health.DescribeCheck. Only leavers and users who may expire have a check.
func describeCheck(w *port.World, g *scrolls.Glyph, name string) (description string, hasCheck bool) {
	switch {
	case HasLeaverKeys(w, name):
		return describeLeaverCheck(w, name), true
	case MayExpire(w, g, name):
		return "no login by key of " + name + " is about to expire", true
	}
	return "", false
}

// describeLeaverCheck claims no more than golem can see.
func describeLeaverCheck(w *port.World, leaver string) string {
	if source := sshd.New(w.Host).UnseenKeySource(); source != "" {
		return fmt.Sprintf("no key file has a key of %s; golem cannot tell whom %s admits", leaver, source)
	}
	return "no account accepts a key of " + leaver
}
