package user

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/scrolls"
)

// Adopt returns the attributes that declare an existing user, including its SSH keys.
// It omits the password: golem does not compare undeclared attributes.
func (users) Adopt(ctx context.Context, w *port.World, name string) (scrolls.Attrs, error) {
	if err := port.RefuseTree(w); err != nil {
		return nil, err
	}
	s, err := users{}.Look(ctx, w, name)
	if err != nil {
		return nil, err
	}
	if !s.There {
		return nil, port.Refuse("there is no such user in %s", passwd.PasswdFile)
	}
	a := scrolls.Attrs{
		"name": name, "uid": json.Number(strconv.Itoa(s.uid())), "home": s.field("home"), "shell": s.field("shell"),
		"groups": port.AnyList(groupNames(s.In)),
	}
	if s.Group != "" && s.Group != name {
		a["group"] = s.Group
	}
	if comment := passwd.Field(s.Passwd, passwd.PasswdComment); comment != "" {
		a["comment"] = comment
	}
	for _, attr := range []string{"home", "shell"} {
		if s.field(attr) == "" {
			delete(a, attr)
		}
	}
	if len(s.In) == 0 {
		delete(a, "groups")
	}
	s.adoptShadow(a)
	return a, adoptKeys(w, s, a)
}

// adoptShadow adds the attributes locked and expires from shadow(5). An account without a password does not count as
// locked. It skips root, because golem never locks root.
func (s userState) adoptShadow(a scrolls.Attrs) {
	if passwd.Field(s.Passwd, 0) == "root" {
		return
	}
	if hash := s.field("password"); strings.HasPrefix(hash, "!") && passwordHash().MatchString(strings.TrimLeft(hash, "!")) {
		a["locked"] = true
	}
	if days := s.field("expires"); days != "" && expiryText(days) != neverExpires {
		a["expires"] = expiryText(days)
	}
}

// adoptKeys adds the user's authorized SSH keys, unless golem would refuse to write their file.
func adoptKeys(w *port.World, s userState, a scrolls.Attrs) error {
	if s.Keys == nil || !s.HomeExists {
		return nil
	}
	if _, err := keysPath(w, s); err != nil {
		return nil // the file stays unmanaged
	}
	var keys []string
	for _, line := range keyLines(*s.Keys) {
		isKey := wholeKey(line) && !strings.HasPrefix(strings.TrimLeft(line, " \t"), "#")
		if isKey && scrolls.Spellable(line) && !slices.Contains(keys, line) {
			keys = append(keys, line)
		}
	}
	if len(keys) > 0 {
		a["authorized_keys"] = port.AnyList(keys)
	}
	return nil
}

// Adopt returns the attributes that declare an existing group.
func (groups) Adopt(ctx context.Context, w *port.World, name string) (scrolls.Attrs, error) {
	if err := port.RefuseTree(w); err != nil {
		return nil, err
	}
	s, err := groups{}.Look(ctx, w, name)
	if err != nil {
		return nil, err
	}
	if !s.There {
		return nil, port.Refuse("there is no such group in %s", passwd.GroupFile)
	}
	return scrolls.Attrs{"name": name, "gid": json.Number(strconv.Itoa(s.gid()))}, nil
}
