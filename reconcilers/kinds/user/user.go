package user

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"golem/internal/pattern"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// The journal's resource types for local accounts. A resource is named by the login name or the group name.
const (
	UserSort  = port.UserSort
	GroupSort = port.GroupSort
)

// UserKind is the kind "user".
var UserKind = port.Kind{
	Sort: UserSort, Serves: true, Traced: true, Form: formOfUser,
	Kind: scrolls.Kind{
		Name: "user", Version: 1, LabelAttr: "name", Combines: true,
		Doc: "A local user. If the user exists, golem compares and sets only what you write. A new user is created with the " +
			"host's own tools, with a home from `/etc/skel`. A new system user gets only a written `home`, and it is empty. " +
			"golem leaves that home to a glyph at or beneath its path, and to a command that names the path. It creates no " +
			"`/nonexistent` or `/var/empty`, and none in `/run`. A new user without a password gets no " +
			"password ageing, which would end its logins by key. When you remove the glyph from the " +
			"scroll, a user that existed before golem gets back what golem changed, group by group, unless somebody else has " +
			"changed it since. A user that golem created is removed, with the home that golem created. If the user is in " +
			"use, or something was added to the home, the user and the home stay, and golem closes " +
			"the account.",
		Attrs: []scrolls.Attr{
			{Name: "name", Type: cty.String, Doc: "The login name. Defaults to the label."},
			{
				Name: "uid", Type: cty.Number, Sum: scrolls.FromTheStart, Default: "the next free one",
				Doc: "The user's number. golem never changes it, because files would keep the old number.",
			},
			{
				Name: "system", Type: cty.Bool, Sum: scrolls.FromTheStart, Default: "`false`",
				Doc: "Creates a system user: a low number, no login shell, and no home unless you write one. Ignored if the user already exists.",
			},
			{Name: "comment", Type: cty.String, Exposed: "/etc/passwd", Doc: "The full name, or what the account is for."},
			{
				Name: "home", Type: cty.String, Sum: scrolls.FromTheStart, Exposed: "/etc/passwd", Default: "`/home/NAME`; `/nonexistent` for a system user",
				Doc: "The home directory. golem creates it together with a new user, if it does not exist. " +
					"When you change it, golem creates no directory and moves nothing but its own `authorized_keys`.",
			},
			{Name: "shell", Type: cty.String, Exposed: "/etc/passwd", Default: "the host's; `/usr/sbin/nologin` for a system user", Doc: "The login shell."},
			{Name: "group", Type: cty.String, Exposed: "/etc/group", Default: "a group with the same name", Doc: "The primary group, by name or number."},
			{
				Name: "groups", Type: cty.List(cty.String), Sum: scrolls.AddsUp, Exposed: "/etc/group",
				Doc: "Additional groups. The user also stays in all other groups.",
			},
			{Name: "exclusive", Type: cty.Bool, Default: "`false`", Doc: "Makes `groups` the complete list. The plan names each group that the user leaves."},
			{Name: "locked", Type: cty.Bool, Doc: "Whether the password is disabled. SSH keys still work; `expires` closes the whole account. If you add it for a user who has only keys, golem asks for `expires`."},
			{Name: "expires", Type: cty.String, Doc: "The day from which the account is closed, like `2031-12-31`, or `never`."},
			{Name: "password", Type: cty.String, Secret: true, Doc: "The password, only as a hash (crypt(5)) like `mkpasswd` prints it. Never shown."},
			{
				Name: "initial_password", Type: cty.String, Sum: scrolls.FromTheStart, Secret: true,
				Doc: "A hash like `password`, but set only when golem creates the user. The user's own later password is no drift.",
			},
			{
				Name: "must_change_password", Type: cty.Bool, Sum: scrolls.FromTheStart, Default: "`false`",
				Doc: "Makes a user that golem creates replace `initial_password` at the first login. Ignored if the user already exists.",
			},
			{
				Name: "authorized_keys", Type: cty.List(cty.String), Sum: scrolls.AddsUp,
				Doc: "SSH public keys that may log in: lines of `.ssh/authorized_keys` in the home. Keys that others added stay. A " +
					"key that is already there with other options gets yours.",
			},
			{
				Name: "linger", Type: cty.Bool, Default: "left as it is",
				Doc: "Whether the user's own systemd, and so its [services](service.md#a-users-own-units), run without a login. " +
					"Needs the package `libpam-systemd`. A plan shows it as `user:NAME:linger`.",
			},
			port.EnsureAttr("removes the user and ends its linger, but removes neither the home nor any other file. " +
				"User and linger come back when you remove the glyph from the scroll."),
		},
		ReadsIfAbsent: []string{"name", "linger"}, Normalize: dropLingerIfAbsent,
		Identity:  userIdentity,
		Brings:    bringsLinger,
		Check:     checkUser,
		Canonical: canonicalUser,
	},
	Traits: userTraits,
}

// userArguments are the arguments of a user glyph.
type userArguments struct {
	accountArguments
	comment, home, shell, group, expires, password, initialPassword string
	// These distinguish an empty string from an unset argument.
	hasComment, hasHome, hasShell, hasGroup, hasExpires, hasPassword, hasInitialPassword bool

	groups, authorizedKeys        []string
	exclusive, mustChangePassword bool
	locked, linger                *bool // nil if unset
}

func userArgumentsOf(a scrolls.Attrs) userArguments {
	args := userArguments{
		accountArguments:   accountArgumentsOf(a),
		groups:             port.Strings(a, "groups"),
		authorizedKeys:     port.Strings(a, "authorized_keys"),
		exclusive:          a["exclusive"] == true,
		mustChangePassword: a["must_change_password"] == true,
		locked:             port.Bool(a, "locked"),
		linger:             port.Bool(a, "linger"),
	}
	args.comment, args.hasComment = a["comment"].(string)
	args.home, args.hasHome = a["home"].(string)
	args.shell, args.hasShell = a["shell"].(string)
	args.group, args.hasGroup = a["group"].(string)
	args.expires, args.hasExpires = a["expires"].(string)
	args.password, args.hasPassword = a["password"].(string)
	args.initialPassword, args.hasInitialPassword = a["initial_password"].(string)
	return args
}

// passwdFields returns the declared arguments that are written verbatim to passwd(5), keyed like userFields.
func (args userArguments) passwdFields() map[string]string {
	fields := map[string]string{}
	if args.hasComment {
		fields["comment"] = args.comment
	}
	if args.hasHome {
		fields["home"] = args.home
	}
	if args.hasShell {
		fields["shell"] = args.shell
	}
	return fields
}

// neverExpires is the value of expires for an account that does not expire.
const neverExpires = "never"

var (
	// NamePattern matches the names that golem gives to new users and groups.
	NamePattern = pattern.Of(`^[a-z_][a-z0-9_.-]{0,30}[a-z0-9_.$-]?$`)
	// foundName matches the names of existing accounts, which may have capitals, like "Debian-exim".
	foundName = pattern.Of(`^[A-Za-z0-9_][A-Za-z0-9_.-]{0,30}[A-Za-z0-9_.$-]?$`)
	// passwordHash matches a password hash in the format of crypt(5).
	passwordHash = pattern.Of(`^\$[0-9a-zA-Z]+\$[./A-Za-z0-9$=,+-]+$`)
)

// largestID is the largest uid or gid that golem assigns. The kernel reserves -1, and also 65535, which is -1 in 16 bits.
const largestID = 1<<31 - 2

const nameRule = "%q must be lower-case letters, digits, \"_\", \"-\" and \".\", begin with a letter or \"_\", and have at most 32 of them"

// checkName validates the name of a new or existing account.
func checkName(attr, name string) []scrolls.Problem {
	if foundName().MatchString(name) {
		return nil
	}
	return []scrolls.Problem{{Attr: attr, Summary: "Invalid user or group name", Detail: fmt.Sprintf(nameRule+".", name)}}
}

// checkNewName applies the stricter rule for the name of a new account. Programs may misread other names as numbers or
// keywords.
func checkNewName(name string) error {
	if NamePattern().MatchString(name) {
		return nil
	}
	return attrError("name", "Invalid name for a new user or group", "there is none of that name, and for a new one "+nameRule, name)
}

// checkNumber checks a uid or gid.
func checkNumber(a scrolls.Attrs, attr string) []scrolls.Problem {
	number, given := a[attr].(json.Number)
	if !given {
		return nil
	}
	id, err := number.Int64()
	isInRange := id >= 0 && id <= largestID && id != 1<<16-1
	if err == nil && isInRange {
		return nil
	}
	return []scrolls.Problem{{
		Attr: attr, Summary: "Invalid uid or gid",
		Detail: fmt.Sprintf("%s is no whole number from 0 on that a %s can have.", number, attr),
	}}
}

// checkUser validates a user's arguments, without access to a host.
func checkUser(a scrolls.Attrs) []scrolls.Problem {
	args := userArgumentsOf(a)
	fields := args.passwdFields()
	problems := port.Problems(slices.Concat(checkName("name", args.name), checkNumber(a, "uid"), port.CheckEnsure(a)))
	for _, attr := range []string{"home", "shell"} {
		if text, ok := fields[attr]; ok && (!path.IsAbs(text) || path.Clean(text) != text) {
			problems.Addf(attr, "Path is not absolute", "%q must be a clean path from the root.", text)
		}
	}
	for _, attr := range []string{"comment", "home", "shell"} {
		if strings.ContainsAny(fields[attr], ":\n\r\x00") {
			problems.Addf(attr, "Value contains a colon or a line break", "It stands in a line of /etc/passwd: it cannot hold \":\" or a line break.")
		}
	}
	if _, given := a["group"]; given {
		problems = append(problems, checkGroupRef("group", args.group)...)
	}
	for _, name := range args.groups {
		problems = append(problems, checkGroupRef("groups", name)...)
	}
	if _, given := a["groups"]; args.exclusive && !given {
		problems.Addf("exclusive", "Exclusive membership needs a list of groups", "Write which groups are the whole list; groups = [] for none.")
	}
	expires := args.hasExpires && args.expires != neverExpires
	if expires {
		text := args.expires
		if day, err := time.Parse(time.DateOnly, text); err != nil {
			problems.Addf("expires", "Invalid date", "%q is not a day like \"2031-12-31\", nor \"never\".", text)
		} else if day.Unix() <= 0 { // shadow(5) cannot store this date
			problems.Addf("expires", "Invalid date", "%q is too early: the first that can be kept is 1970-01-02, which closes an account as well.", text)
		}
	}
	problems = append(problems, checkPasswords(args)...)
	for _, key := range args.keys() {
		switch {
		case strings.Contains(key, "PRIVATE KEY"):
			problems.Addf("", "Private key in authorized_keys", "One of authorized_keys is a private key. Write the public one, and take the private one out of the scroll.")
		case strings.ContainsAny(key, "\n\r\x00") || !publicKey().MatchString(key):
			problems.Addf("authorized_keys", "Not an SSH key", "%q is not one line with a public key, like \"ssh-ed25519 AAAA… name\".", key)
		case !wholeKey(key):
			problems.Addf("authorized_keys", "SSH key is cut short",
				"%q does not hold a whole key, so nobody could log in with it. Copy the whole line from the .pub file.", key)
		}
	}
	isLocked := args.locked != nil && *args.locked
	blocksLogin := port.Absent(a) || isLocked || expires
	if args.name == "root" && blocksLogin {
		problems.Addf("name", "Root would be locked out", "golem does not lock, end or remove root's account.")
	}
	return problems
}

// dropLingerIfAbsent ignores linger = true beside ensure = "absent". linger = false still declares its own glyph.
func dropLingerIfAbsent(a scrolls.Attrs) {
	if port.Absent(a) && a["linger"] == true {
		delete(a, "linger")
	}
}

// checkGroupRef validates a group in a user's arguments. Only the primary group may be a number.
func checkGroupRef(attr, name string) []scrolls.Problem {
	if regexp.MustCompile(`^[0-9]{1,10}$`).MatchString(name) && attr == "group" {
		return nil
	}
	return checkName(attr, name)
}

// canonicalUser drops attributes with default values and sorts the groups, so that equivalent glyphs have the same hash.
func canonicalUser(a scrolls.Attrs) scrolls.Attrs {
	args := userArgumentsOf(a)
	c := maps.Clone(port.WithoutPresent(a))
	delete(c, "linger")           // linger becomes a separate glyph
	delete(c, "initial_password") // these two do not describe an existing user
	delete(c, "must_change_password")
	for _, name := range []string{"system", "exclusive"} {
		if c[name] == false {
			delete(c, name)
		}
	}
	if _, given := c["authorized_keys"]; given {
		c["authorized_keys"] = port.AnyList(args.keys())
	}
	if _, given := c["groups"]; given {
		slices.Sort(args.groups)
		c["groups"] = port.AnyList(slices.Compact(args.groups))
	}
	return c
}
