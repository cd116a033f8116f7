package user

import (
	"strings"

	"golem/reconcilers/port"
)

// judgeLock looks at a new locked = true for an existing user who keeps SSH keys, and whose glyph does not say when the account closes.
// An edit that locks no password cannot be meant for the password, so it is refused. Any other lock gets a warning.
func (t *turn) judgeLock(g *userTarget) {
	isLocked := func(args userArguments) bool { return args.locked != nil && *args.locked }
	isNewLock := t.v.Now.There && isLocked(t.args()) && !isLocked(t.oldArgs())
	keepsKeys := t.to.Keys != nil && len(keyLines(*t.to.Keys)) > 0
	isOpenForGood := !t.args().hasExpires && t.to.field("expires") == ""
	if !isNewLock || !keepsKeys || !isOpenForGood {
		return
	}
	const closes = `expires = "2000-01-01"`
	was := t.v.Now.field("password")
	hasPassword := !strings.HasPrefix(was, "!") && !strings.HasPrefix(was, "*")
	switch {
	case hasPassword:
		g.Warnings = append(g.Warnings, port.Warning{
			Argument: "locked", Message: "This disables only the password, and the user's SSH keys still work. To close the account, write " + closes + ".",
		})
	case t.v.Old != nil && !t.args().hasPassword:
		g.Harms = append(g.Harms, port.Harm{
			Argument: "locked", What: "locked would close no login, because the user has no usable password, and SSH keys still work",
			Cures: []string{closes + " # close the account", `expires = "` + neverExpires + `" # let the keys log in`},
		})
	}
}
