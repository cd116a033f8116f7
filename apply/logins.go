package apply

import (
	"path"
	"slices"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// closedLogins returns the glyphs whose change in s removed a way to log in: an account, a password, an ssh key or a
// group membership. Undoing s allows these logins again. Uncertain cases are included.
func closedLogins(s *state.Step) (keys []scrolls.Key) {
	for _, part := range s.Glyphs {
		isAccount := port.TraitsOf(part.Key.Kind()).IsAccount
		isKeyFile := s.Sort == port.PathSort && path.Base(s.Resource) == "authorized_keys"
		dropsKey := isKeyFile && !addsLine(part)
		narrows := isAccount && narrowsAccount(part)
		if part.Changed && (narrows || dropsKey) {
			keys = append(keys, part.Key)
		}
	}
	return keys
}

func addsLine(part state.StepGlyph) bool {
	return part.Op == state.Install && port.KindOf(part.New.Kind).IsEdit() && !port.Absent(part.New.Attrs)
}

// narrowsAccount reports whether the new glyph of an account allows less than the old one.
func narrowsAccount(part state.StepGlyph) bool {
	if part.New == nil || port.Absent(part.New.Attrs) {
		return true
	}
	was, now := scrolls.Attrs{}, part.New.Attrs
	if part.Op == state.Replace && part.Old != nil {
		was = part.Old.Attrs
	}
	sets := func(name string) bool {
		isOff := slices.Contains([]any{nil, false, "never"}, now[name])
		return !isOff && now[name] != was[name]
	}
	drops := func(name string) bool {
		return slices.ContainsFunc(port.Strings(was, name), func(one string) bool { return !slices.Contains(port.Strings(now, name), one) })
	}
	closers := []string{"locked", "expires", "exclusive"}
	if part.Old != nil { // a new account has no earlier password or shell
		closers = append(closers, "password", "shell")
	}
	return slices.ContainsFunc(closers, sets) || slices.ContainsFunc([]string{"authorized_keys", "groups"}, drops)
}
