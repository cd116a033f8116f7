package database

import (
	"fmt"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/port"
)

// refuseReset guards the password of a user whose glyph has default_password. It gives t a harm if the change would lock out the
// programs that log in with a password which golem has not set. A plan cannot ask a stopped server, so an apply gets an error.
func refuseReset(w *port.World, v userView, t *userTarget, isRestored bool) error {
	isGolems := v.Now.Closed || isRestored || (v.Old != nil && userArgumentsOf(v.Old.Attrs).hasPassword)
	losesLogin := slices.ContainsFunc(v.Now.Methods, func(m method) bool { return m.isUsable() && !slices.Contains(t.To.Methods, m) })
	args := userArgumentsOf(v.Glyph.Attrs)
	isUnasked := args.isDefaultPassword && args.hasPassword
	locksOut := v.Now.Exists && !isGolems && losesLogin
	if !isUnasked || !locksOut || w.RollsBack {
		return nil
	}
	h := port.Harm{
		What:  fmt.Sprintf("the user %s exists already, and a generated password would lock out the programs that use its own", v.Now.At.Name),
		Cures: []string{"password = false # keep the user's password", "password = true # replace it with a generated one"},
		Where: port.InModuleBlock,
	}
	if w.Applying {
		return phrases.WithHint(h.What, h.Advice())
	}
	t.Harms = append(t.Harms, h)
	return nil
}

// isUsable reports whether a client can log in by a method. In MariaDB, an empty hash is the empty password, and "invalid" is none.
func (m method) isUsable() bool { return m.Hash != "invalid" && (m.hasHash() || m.Plugin != "") }
