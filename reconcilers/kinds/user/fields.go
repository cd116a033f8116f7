package user

import (
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/scrolls"
)

// userFields maps an attribute to its file, shadow(5) or passwd(5), and to the index of its field.
var userFields = map[string]struct {
	shadow bool
	at     int
}{
	"group": {false, passwd.PasswdGID}, "comment": {false, passwd.PasswdComment}, "home": {false, passwd.PasswdHome}, "shell": {false, passwd.PasswdShell},
	"password": {true, passwd.ShadowHash}, "changed": {true, passwd.ShadowChanged}, "expires": {true, passwd.ShadowExpires},
}

// field returns the value that the user's passwd or shadow line has for an attribute.
func (s userState) field(attr string) string {
	f := userFields[attr]
	if f.shadow {
		return passwd.Field(s.Shadow, f.at)
	}
	return passwd.Field(s.Passwd, f.at)
}

func (t *turn) get(attr string) string { return t.to.field(attr) }

// setField changes a field of the planned user, and describes the change for the plan.
func (t *turn) setField(attr, value string) {
	f := userFields[attr]
	was := t.get(attr)
	if was == value {
		return
	}
	if f.shadow {
		t.to.Shadow = passwd.WithField(t.to.Shadow, f.at, value)
	} else {
		t.to.Passwd = passwd.WithField(t.to.Passwd, f.at, value)
	}
	t.sayField(attr, was, value)
}

// hidden reports whether an attribute of a glyph is sensitive, and must not be shown.
func hidden(g *scrolls.Glyph, attr string) bool { return g != nil && slices.Contains(g.Secret, attr) }

// sayField describes the change of a field for the plan. It never shows secrets.
func (t *turn) sayField(attr, was, value string) {
	if attr != "password" && (hidden(t.v.Glyph, attr) || hidden(t.v.Old, attr)) {
		t.say("another %s", attr)
		return
	}
	switch attr {
	case "changed":
	case "group":
		t.to.Group = t.groupName(value)
		t.say("group %s → %s (files keep theirs)", t.groupName(was), t.to.Group)
	case "home":
		t.say("home %s → %s (%s)", orNone(was), orNone(value), t.homesText(was, value))
	case "expires", "password":
		t.saySecret(attr, was, value)
	default:
		t.say("%s %s → %s", attr, orNone(was), orNone(value))
	}
}

// homesText describes the effect on the old and new directory when a user's home changes.
func (t *turn) homesText(was, home string) string {
	said := "nothing is moved there"
	if at, err := t.w.Resolve(home, true); err != nil || !isDir(t.w, at.Real) {
		said = "not there and not made; nothing is moved"
	}
	if made := t.to.MadeHome; made != "" && made == was {
		said += ", and " + host.Quoted(was) + " stays until the user goes"
	}
	return said
}

// saySecret describes the change of a shadow(5) field for the plan, without the password hash.
func (t *turn) saySecret(attr, was, value string) {
	fresh := !t.v.Now.There
	switch {
	case attr == "expires" && fresh:
		t.say("expires %s", expiryText(value))
	case attr == "expires":
		t.say("expires %s → %s", expiryText(was), expiryText(value))
	case fresh && value != "!"+was:
		t.say("with a password")
	case value == "!"+was:
		t.say("locked")
	case was == "!"+value:
		t.say("unlocked")
	default:
		t.say("another password")
	}
}

func orNone(text string) string {
	if text == "" {
		return "none"
	}
	return host.Quoted(text)
}

func (t *turn) groupName(gid string) string {
	id, err := strconv.Atoi(gid)
	if err != nil {
		return gid
	}
	return t.w.Host.MarkPlanned(t.w.Host.GroupName(id), id)
}

// set changes a field to its declared value, and records that golem changed it.
func (t *turn) set(attr, value string) {
	if t.get(attr) == value {
		return
	}
	t.setField(attr, value)
	if !slices.Contains(t.to.Set, attr) {
		t.to.Set = append(t.to.Set, attr)
	}
}

// unset handles an attribute that the glyph does not declare. If golem had changed that field, it restores the old value.
// A user that golem created keeps the home and group that it was created with: a switch to the defaults would mean
// creating a new directory or group, and changing the ownership of the user's files.
func (t *turn) unset(attr string) {
	if slices.Contains(t.to.Set, attr) {
		t.revert(attr)
		return
	}
	if t.v.Old == nil || t.v.Old.Attrs[attr] == nil || t.v.Found.There {
		return
	}
	switch attr {
	case "group":
		t.say("group stays %s", t.groupName(t.get(attr)))
	case "home":
		t.say("home stays %s", host.Quoted(t.get(attr)))
	}
}

// revert restores the original value of a field, unless somebody has changed the field since golem set it.
func (t *turn) revert(attr string) {
	t.to.Set = slices.DeleteFunc(t.to.Set, func(a string) bool { return a == attr })
	if t.v.Now.field(attr) != t.v.Left.field(attr) {
		return
	}
	if t.v.Found.There {
		if why := t.whyUnfit(attr); why != "" {
			t.say("keeps its %s: %s", attr, why)
		} else {
			t.setField(attr, t.v.Found.field(attr))
		}
		return
	}
	t.setField(attr, t.defaultOf(attr))
}

// whyUnfit returns the reason not to restore a field, or "": the original shell is missing and would lock the user out,
// or the original gid could now give access to another group's files.
func (t *turn) whyUnfit(attr string) string {
	found := t.v.Found
	switch attr {
	case "shell":
		shell := found.field(attr)
		isLoginShell := strings.HasSuffix(shell, "sh") // a missing nologin still blocks logins
		locksOut := isLoginShell && t.lacks(shell) && !t.lacks(t.get(attr))
		if locksOut && !t.mayComeBack(shell) {
			return "the original, " + host.Quoted(shell) + ", is gone"
		}
	case "group":
		groups := t.w.Host.Names().Groups
		if gid, exists := groups[found.Group]; found.Group != "" && (!exists || gid != found.gid()) {
			return "the gid " + found.field(attr) + " is no longer that of " + host.Quoted(found.Group)
		}
	}
	return ""
}

// lacks reports whether a path is known not to exist, after following links.
func (t *turn) lacks(name string) bool {
	at, err := t.w.Resolve(name, true)
	if err != nil {
		return false
	}
	n, err := t.w.Look(at.Real)
	return err == nil && n.Type == host.Absent
}

// mayComeBack reports whether a missing shell may exist after this run. That is assumed if the run installs any package,
// or if golem manages the package of the same name (zsh for /bin/zsh), unless that package is declared absent.
func (t *turn) mayComeBack(shell string) bool {
	name := path.Base(shell)
	g := t.w.Declares(port.PackageSort, name)
	staysAbsent := g != nil && port.Absent(g.Attrs)
	return !staysAbsent && (t.w.Record(port.PackageSort, name) != nil || len(port.PendingPackages(t.w)) > 0)
}

// defaultOf returns the value that a new user gets for an undeclared attribute.
func (t *turn) defaultOf(attr string) string {
	system := t.v.Glyph != nil && t.args().system
	switch attr {
	case "home":
		if system {
			return "/nonexistent"
		}
		return "/home/" + t.v.Resource
	case "shell":
		if system {
			return "/usr/sbin/nologin"
		}
		return setting(t.w, "/etc/default/useradd", "SHELL", "/bin/sh")
	case "password":
		return t.undeclaredPassword()
	case "changed":
		return t.get(attr)
	case "group":
		if t.to.OwnGroup != "" {
			return passwd.Field(t.to.OwnGroup, passwd.GroupGID)
		}
		return t.get(attr)
	}
	return ""
}

// shadow plans the user's password, lock and expiry date in shadow(5).
func (t *turn) shadow() error {
	args := t.args()
	if t.to.Shadow == "" {
		setsFirst := !t.v.Now.There && (args.hasInitialPassword || args.mustChangePassword)
		setsPassword := args.hasPassword || setsFirst
		if args.locked != nil || setsPassword || args.hasExpires {
			return attrError("name", "User has no entry in /etc/shadow",
				"the user %s has no line in %s: there is nowhere to put a password, a lock or a day to expire", t.v.Resource, passwd.ShadowFile)
		}
		return nil
	}
	if args.hasExpires {
		t.set("expires", expiryDays(args.expires))
	} else {
		t.unset("expires")
	}
	if !args.hasPassword {
		t.unset("changed")
	}
	if !args.hasPassword && args.locked == nil {
		t.unset("password")
		return nil
	}
	return t.setPassword(args.password, args.locked)
}

// setPassword plans the password field: a hash, with the prefix "!" if the account is locked. The glyph may declare the
// hash, the lock or both. An undeclared part gets the value that it would have without golem.
func (t *turn) setPassword(hash string, locked *bool) error {
	is := t.get("password")
	base := is
	if slices.Contains(t.to.Set, "password") && is == t.v.Left.field("password") {
		base = t.defaultOf("password")
		if t.v.Found.There {
			base = t.v.Found.field("password")
		}
	}
	bare, shut := strings.TrimLeft(base, "!"), strings.HasPrefix(base, "!")
	if hash != "" {
		shut = shut && bare != "" && bare != "*" // an account without a password does not count as locked
		bare = hash
		if strings.TrimLeft(is, "!") != hash {
			t.set("changed", today())
		}
	}
	if locked != nil {
		shut = *locked
	}
	lacksPassword := bare == "" || bare == "*"
	switch {
	case !shut && lacksPassword && strings.HasPrefix(is, "!"):
		return attrError("locked", "User has no password to unlock", "the user %s has no password that could be unlocked: write one, as a hash, or leave locked out", t.v.Resource)
	case shut == strings.HasPrefix(is, "!") && bare == strings.TrimLeft(is, "!"):
	case shut:
		t.set("password", "!"+bare)
	default:
		t.set("password", bare)
	}
	return nil
}

// today returns the current date in days since 1970, the format of shadow(5).
func today() string { return strconv.FormatInt(time.Now().Unix()/86400, 10) }

func expiryDays(text string) string {
	day, err := time.Parse(time.DateOnly, text)
	if err != nil {
		return "" // never
	}
	return strconv.FormatInt(day.Unix()/86400, 10)
}

func expiryText(days string) string {
	n, err := strconv.ParseInt(days, 10, 64)
	if err != nil {
		return neverExpires
	}
	return time.Unix(n*86400, 0).UTC().Format(time.DateOnly)
}
