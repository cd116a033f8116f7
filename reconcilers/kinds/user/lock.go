package user

import (
	"strings"

	"golem/reconcilers/port"
)

// judgeLock examines a new locked = true for an existing user who keeps SSH keys and has no expires. If the user has no usable
// password, the lock closes no login, and is refused. If the user has one, the lock gets a warning that the keys still work.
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
