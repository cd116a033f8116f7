package user

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
)

// A turn computes the planned state of a user. It starts from the current state; each method changes one part, and
// describes that change for the plan.
type turn struct {
	w *port.World
	v userView
	// The field to is the user's planned state. The field said has one phrase per change, like "joins sudo", for the plan.
	to   userState
	said []string
}

// newTurn begins to plan a user's changes, starting from the user's current state.
func newTurn(w *port.World, v userView) *turn {
	t := &turn{w: w, v: v, to: v.Now}
	t.to.bookkeeping, t.to.Moved = v.Now.clone(), nil
	return t
}

// args returns the arguments of the user's glyph.
func (t *turn) args() userArguments { return userArgumentsOf(t.v.Glyph.Attrs) }

// oldArgs returns the arguments that golem applied last. They are empty for a new glyph.
func (t *turn) oldArgs() userArguments {
	if t.v.Old == nil {
		return userArguments{}
	}
	return userArgumentsOf(t.v.Old.Attrs)
}

func (t *turn) say(format string, args ...any) {
	t.said = append(t.said, fmt.Sprintf(format, args...))
}

// Want plans the state of a declared user.
func (u users) Want(ctx context.Context, w *port.World, v userView) (userTarget, error) {
	g, err := u.want(w, v)
	if err == nil {
		err = warnOfLeaver(ctx, w, v, &g)
	}
	return g, err
}

func (u users) want(w *port.World, v userView) (userTarget, error) {
	switch closed, err := closedBefore(w, v); {
	case err != nil:
		return userTarget{}, err
	case closed != nil:
		return u.wantClosed(w, v, closed)
	case port.Absent(v.Glyph.Attrs):
		return u.wantNoUser(w, v)
	}
	returns := false
	if wasRemoved(v) {
		back, taken, err := restoredUser(w, v)
		if err != nil {
			return userTarget{}, err
		}
		if returns = taken == ""; returns {
			v.Now = back
		}
	}
	t := newTurn(w, v)
	if returns {
		t.say("comes back as it was, with the uid %d", v.Now.uid())
	}
	return t.declared()
}

// declared applies the glyph's arguments to the planned user, and returns the resulting target.
func (t *turn) declared() (userTarget, error) {
	steps := []func() error{t.change, t.memberships, t.authorizedKeys}
	if !t.v.Now.There {
		steps[0] = t.create
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return userTarget{}, err
		}
	}
	t.rememberLeaverKeys()
	t.to.said = t.said
	g := userTarget{To: t.to, Effect: port.EffectWrite, Reason: strings.Join(t.said, ", ")}
	t.judgeForcedChange(&g)
	t.judgeLock(&g)
	if len(t.said) == 0 {
		g.Reason = "already correct"
	}
	return g, nil
}

// attrError returns an error about an attribute of the glyph.
func attrError(attr, summary, format string, args ...any) error {
	return &port.AttrError{Attr: attr, Summary: summary, Err: fmt.Errorf(format, args...)}
}

// create plans a new user.
func (t *turn) create() error {
	args, name := t.args(), t.v.Resource
	if err := checkNewName(name); err != nil {
		return err
	}
	all, err := passwd.Read(t.w)
	if err != nil {
		return err
	}
	was, err := removalOf[userState](t.w, UserSort, name)
	if err != nil {
		return err
	}
	last := t.v.Left
	if was != nil {
		last = was.before
	}
	uid, err := uids.forNew(t.w, all, t.v.Glyph, name, last.uid())
	if err != nil {
		return err
	}
	gid, group, err := t.primaryGroup(all, uid, passwd.Number(last.OwnGroup, passwd.GroupGID))
	if err != nil {
		return err
	}
	home, shell, comment := t.defaultOf("home"), byHand(was, "shell", t.defaultOf("shell")), byHand(was, "comment", "")
	fields := args.passwdFields()
	for attr, to := range map[string]*string{"home": &home, "shell": &shell, "comment": &comment} {
		if text, ok := fields[attr]; ok {
			*to = text
		}
	}
	for _, attr := range []string{"comment", "shell"} {
		if _, ok := t.v.Glyph.Attrs[attr]; ok {
			t.to.Set = append(t.to.Set, attr)
		}
	}
	t.to.There, t.to.Group = true, group
	t.to.Passwd = strings.Join([]string{name, "x", strconv.Itoa(uid), strconv.Itoa(gid), comment, home, shell}, ":")
	if t.to.Shadow == "" && all[passwd.ShadowFile] != nil {
		t.to.Shadow = name + ":!:" + today() + "::::::"
	}
	t.sayNew(was)
	t.say("group %s", t.w.Host.MarkPlanned(group, gid))
	t.say("shell %s", shell)
	if err := t.newHome(home, was); err != nil {
		return err
	}
	if was == nil {
		return t.firstShadow()
	}
	if err := t.restoreManualChanges(was); err != nil {
		return err
	}
	return t.shadow()
}

// sayNew begins the plan's description of a new user. The argument is nil unless a rollback recreates a removed user.
func (t *turn) sayNew(was *removal[userState]) {
	switch {
	case was != nil && was.before.uid() == t.to.uid():
		t.say("comes back")
	case was != nil:
		t.say("comes back without its uid %d", was.before.uid())
	case t.args().system:
		t.say("a new system user")
	default:
		t.say("a new user")
	}
	if uid := t.to.uid(); uid >= 0 {
		t.say("uid %d", uid)
	}
}

// primaryGroup returns the primary group of a new user: the declared group, or else the group of the user's name, which
// is created if it is missing. lastGID is that group's previous gid, or -1.
func (t *turn) primaryGroup(all passwd.Lines, uid, lastGID int) (gid int, group string, err error) {
	name := t.v.Resource
	if args := t.args(); args.hasGroup {
		text := args.group
		gid, err := passwd.GroupID(t.w, t.v.Glyph, "group", text)
		if err != nil {
			return 0, "", err
		}
		if n, err := strconv.Atoi(text); err == nil {
			if text = all.NameOf(passwd.GroupFile, n); text == "" {
				return 0, "", attrError("group", "Unknown group", "no group has the gid %d here", n)
			}
		}
		return gid, text, nil
	}
	if maker := t.w.Declares(GroupSort, name); maker != nil || t.to.OwnGroup != "" {
		gid, err := passwd.GroupID(t.w, t.v.Glyph, "name", name)
		return gid, name, err
	}
	gid = t.w.Host.PlaceholderFrom(GroupSort, name, "") // an earlier lookup may have expected a package to create the group
	if lastGID >= 0 && all.NameOf(passwd.GroupFile, lastGID) == "" {
		gid = lastGID
	} else if uid >= 0 {
		if gid, err = ownGroupID(t.w, all, t.v.Glyph, name, uid); err != nil {
			return 0, "", err
		}
	}
	t.to.OwnGroup = fmt.Sprintf("%s:x:%d:", name, gid)
	if all[passwd.GshadowFile] != nil && t.to.OwnGroupShadow == "" {
		t.to.OwnGroupShadow = name + ":!::"
	}
	return gid, name, nil
}

// change plans the changes to an existing user.
func (t *turn) change() error {
	fields := t.args().passwdFields()
	if err := uids.checkKept(t.v.Glyph, t.v.Resource, t.v.Now.uid()); err != nil {
		return err
	}
	for _, attr := range []string{"comment", "home", "shell"} {
		text, ok := fields[attr]
		switch {
		case !ok:
			t.unset(attr)
		case text != t.get(attr):
			t.set(attr, text)
		}
	}
	if err := t.changeGroup(); err != nil {
		return err
	}
	if err := t.followHome(); err != nil {
		return err
	}
	if home := t.to.home(); !t.to.HomeExists && t.isMadeHome(home) {
		t.to.HomeExists, t.to.homeAt = true, len(t.said)
		t.say("its home %s is created again", host.Quoted(home))
	}
	if err := t.shadow(); err != nil {
		return err
	}
	t.followPassword()
	return nil
}

// isMadeHome reports whether a path leads to the home that golem created. /home may be a link.
func (t *turn) isMadeHome(home string) bool {
	if t.to.MadeHome == "" || home == "" {
		return false
	}
	at, err := t.w.Resolve(home, true)
	return home == t.to.MadeHome || (err == nil && at.Real == t.to.MadeHome)
}

// changeGroup plans the primary group of an existing user.
func (t *turn) changeGroup() error {
	args := t.args()
	if !args.hasGroup {
		t.unset("group")
		return nil
	}
	gid, err := passwd.GroupID(t.w, t.v.Glyph, "group", args.group)
	if err != nil || gid == t.to.gid() {
		return err
	}
	t.set("group", strconv.Itoa(gid))
	return nil
}
