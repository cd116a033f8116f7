package user

import (
	"cmp"
	"strings"

	"golem/reconcilers/port"
)

// This file handles initial_password and must_change_password. Neither is recorded as golem's change, so the password
// then belongs to the user.

// mustChange is the day of the last change with which shadow(5) demands a new password.
const mustChange = "0"

// checkPasswords reports its problems at the block, so that no error quotes the line with a password.
func checkPasswords(args userArguments) (problems port.Problems) {
	switch {
	case args.hasPassword && args.hasInitialPassword:
		problems.Addf("", "Two passwords", "Write either password, which golem enforces, or initial_password, which the user may change.")
	case (args.hasPassword || args.hasInitialPassword) && !passwordHash().MatchString(cmp.Or(args.password, args.initialPassword)):
		problems.Addf("", "Password is not a hash",
			"golem takes a password only as a hash, as mkpasswd or openssl passwd -6 print it: a text that begins like \"$6$\" or \"$y$\".")
	}
	return problems
}

// firstShadow is shadow for a new user.
func (t *turn) firstShadow() error {
	args := t.args()
	if args.hasInitialPassword && t.to.Shadow != "" {
		t.setField("password", args.initialPassword)
	}
	if err := t.shadow(); err != nil {
		return err
	}
	if args.mustChangePassword {
		t.setField("changed", mustChange)
		t.say("must change the password at the first login")
	}
	return nil
}

// undeclaredPassword returns the password field of a user that golem created, without the effects of the arguments
// password and locked. The user keeps a password of their own, and one that initial_password has taken over.
func (t *turn) undeclaredPassword() string {
	const none = "!"
	if t.v.Glyph == nil {
		return none
	}
	wasNeverDeclared := t.v.Old != nil && !userArgumentsOf(t.v.Old.Attrs).hasPassword
	if t.args().hasInitialPassword || (t.v.Now.There && wasNeverDeclared) {
		return cmp.Or(strings.TrimLeft(t.get("password"), "!"), none)
	}
	return none
}

// judgeForcedChange refuses a new user whose changed password the next apply would reset, and warns of one who has no password to change.
func (t *turn) judgeForcedChange(g *userTarget) {
	switch args := t.args(); {
	case t.v.Now.There || !args.mustChangePassword || args.hasInitialPassword:
	case args.hasPassword:
		g.Harms = append(g.Harms, port.Harm{
			Argument: "must_change_password", What: "the next apply would reset the password that the user must choose, unless you rename password to initial_password",
			Cures: []string{"must_change_password = false"},
		})
	default:
		g.Warnings = append(g.Warnings, port.Warning{
			Argument: "must_change_password", Message: "The user has no password to change, and so may be unable to log in, even with a key. Add initial_password.",
		})
	}
}
