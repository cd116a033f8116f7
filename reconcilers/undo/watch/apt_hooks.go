package watch

import (
	"slices"

	"golem/reconcilers/host"
)

// HookAuthor is stored in Change.Author, in place of a package name, if a hook of apt or dpkg made the change. No
// package can have this name.
const HookAuthor = "(hook)"

// SplitHooks separates a command's changes from those of the host's apt and dpkg hooks, which are never undone.
// A hook's change only counts as the command's if it is at or below a path that the command created earlier.
func SplitHooks(changes []Change) (own, hooks []Change) {
	if !slices.ContainsFunc(changes, func(c Change) bool { return c.Author == HookAuthor }) {
		return changes, nil
	}
	created := map[string]bool{}
	isCreated := func(at string) bool { return created[at] }
	for _, c := range changes {
		switch {
		case c.Author != HookAuthor:
			created[c.Path] = created[c.Path] || c.Before.Type == host.Absent
		case isCreated(c.Path) || slices.ContainsFunc(host.Ancestors(c.Path), isCreated):
			c.Author = ""
		default:
			hooks = append(hooks, c)
			continue
		}
		own = append(own, c)
	}
	return own, hooks
}
