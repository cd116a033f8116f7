package user

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/scrolls"
)

// users implements single.Resource for local users: their lines in the account files, groups, home and SSH keys.
type users struct{}

// The reconcilers of this package.
var (
	UserReconciler  = userReconciler{single.New[userState](&UserKind, users{})}
	GroupReconciler = single.New[groupState](&GroupKind, groups{})
)

// Short names for the generic types of package single.
type (
	userView    = single.View[userState]
	userTarget  = single.Target[userState]
	userChange  = single.Change[userState]
	groupView   = single.View[groupState]
	groupTarget = single.Target[groupState]
	groupChange = single.Change[groupState]
)

// A userState is the state of a user, with its lines copied verbatim from the account files.
// The journal stores it as JSON, so the tags must not change.
type userState struct {
	// There is true if the user exists.
	There  bool     `json:"there"`
	Passwd string   `json:"passwd,omitempty"`
	Shadow string   `json:"shadow,omitempty"`
	SubUID []string `json:"subuid,omitempty"`
	SubGID []string `json:"subgid,omitempty"`
	// In lists the user's group memberships, sorted by group.
	In []membership `json:"in,omitempty"`
	// OwnGroup and OwnGroupShadow are the lines of the group that has the user's name.
	OwnGroup       string `json:"own,omitempty"`
	OwnGroupShadow string `json:"own_shadow,omitempty"`
	// HomeExists is true if the home directory exists. Keys is the content of authorized_keys, or nil without that file.
	HomeExists bool    `json:"home,omitempty"`
	Keys       *string `json:"keys,omitempty"`

	// The remaining fields are ignored when golem checks whether a user changed. Group is the name of the primary group.
	// Places maps a file like /etc/passwd to the index of the user's line. KeysTime is the mtime of authorized_keys.
	Group    string         `json:"group,omitempty"`
	Places   map[string]int `json:"places,omitempty"`
	KeysTime int64          `json:"keys_time,omitempty"`
	// Returns is true if this change restores a user that golem had removed. Behind then maps a file like /etc/passwd to the
	// other removed users whose lines were above this user's, so that the line gets the right position.
	Returns bool                `json:"returns,omitempty"`
	Behind  map[string][]string `json:"behind,omitempty"`
	// Renamed is the user's new name after a usermod -l. It is set only when the user is removed from the scroll.
	Renamed string `json:"renamed,omitempty"`
	// AbsentUntil is the time when golem began to create the user, in Unix nanoseconds. It is set only in the state from
	// before the creation. An undo uses it to find the files that the user has gained since.
	AbsentUntil int64 `json:"absent_until,omitempty"`
	bookkeeping
	// Files lists golem's files in a home that the step removes, so that an undo can restore them.
	Files []replace.PathNode `json:"files,omitempty"`
	// Parents lists the missing directories to create above the home. Handovers lists the directories that get a new owner.
	// Both are set only in the target state of a change.
	Parents   []replace.PathNode `json:"up,omitempty"`
	Handovers []handover         `json:"hands,omitempty"`
	// Moved describes the move of golem's SSH keys, if the step changes the user's home.
	Moved *keysMove `json:"moved,omitempty"`
	// KeysBefore is the earlier authorized_keys, if the step creates the user in an existing home. An undo restores it.
	KeysBefore *keysFound `json:"keys_before,omitempty"`
	// Closed is set if the step disables the user instead of removing it. Revoked lists the key, crontab and linger files
	// that the step removes, and Restored the files that it writes again.
	Closed   *closedUser        `json:"closed,omitempty"`
	Revoked  []replace.PathNode `json:"revoked,omitempty"`
	Restored []replace.PathNode `json:"restored,omitempty"`

	// mayStay is true if the apply may disable the user instead of removing it, should the user still be in use by then.
	mayStay bool
	// backsUpKeys is true if a repair replaces a line of authorized_keys that somebody wrote by hand.
	backsUpKeys bool

	// said holds the phrases that describe a new user in the plan; said[homeAt] is about the home. Neither is stored.
	said   []string
	homeAt int
}

// bookkeeping lists the changes that golem made to a user, for a later undo. The host does not show who made a change.
type bookkeeping struct {
	// Set lists the attributes that golem changed.
	Set []string `json:"set,omitempty"`
	// Joined lists the groups to which golem added the user, and Left the groups from which it removed the user.
	// LeftAt holds the user's former position in each group of Left.
	Joined []string              `json:"joined,omitempty"`
	Left   []string              `json:"left,omitempty"`
	LeftAt map[string]membership `json:"left_at,omitempty"`
	// AddedKeys are the SSH keys that golem added.
	AddedKeys []string `json:"added,omitempty"`
	// ReplacedKeys maps an added key to the line that it replaced, which had the same public key with other options.
	// sshd uses only the first line for a key.
	ReplacedKeys map[string]string `json:"replaced,omitempty"`
	// MadeHome is the real path of the home if golem created it, for the user or earlier as a parent directory.
	// MadeSSH is true if golem created the .ssh directory.
	MadeHome string `json:"made_home,omitempty"`
	MadeSSH  bool   `json:"made_ssh,omitempty"`
	// HasBareHome is true if the home in MadeHome got no files from /etc/skel, since the user is a system user.
	HasBareHome bool `json:"bare_home,omitempty"`
	// EarlierSharers are the users that already had this home in /etc/passwd before golem created the directory, like
	// www-data with /var/www. They do not prevent the home's removal.
	EarlierSharers []string `json:"earlier_sharers,omitempty"`
	// FoundKeys is the authorized_keys from before golem added keys. It is set only if the user moved to another home, or
	// was created in an existing home. Otherwise the user's saved state from before golem already has that content.
	FoundKeys *keysFound `json:"found_keys,omitempty"`
	// FoundSkeleton lists the paths of /etc/skel that were already in the home before the user was created.
	FoundSkeleton []string `json:"before,omitempty"`
	// Leaver is set while the user's glyph closes the account, if the user had SSH keys.
	Leaver *leaverKeys `json:"leaver,omitempty"`
}

// clone returns a copy that planning can modify.
func (n bookkeeping) clone() bookkeeping {
	n.Set, n.Joined, n.Left, n.AddedKeys = slices.Clone(n.Set), slices.Clone(n.Joined), slices.Clone(n.Left), slices.Clone(n.AddedKeys)
	n.ReplacedKeys = maps.Clone(n.ReplacedKeys)
	return n
}

// A membership is a user's position in a group's list of members. At is the index in group(5), and AtShadow the index
// in gshadow(5); -1 means that the file does not list the user.
type membership struct {
	Group    string `json:"group"`
	At       int    `json:"at"`
	AtShadow int    `json:"at_shadow"`
	// Among and AmongShadow list all members in file order. If the members change before the user is restored, its former
	// neighbours give a better position than the index.
	Among       []string `json:"among,omitempty"`
	AmongShadow []string `json:"among_shadow,omitempty"`
}

// lastPlace is an index so large that it puts a user at the end of any group's member list.
const lastPlace = 1 << 30

func (s userState) uid() int { return passwd.Number(s.Passwd, passwd.PasswdUID) }

func (s userState) gid() int { return passwd.Number(s.Passwd, passwd.PasswdGID) }

// home returns the user's home directory, or "" if the passwd line has no absolute path.
func (s userState) home() string {
	if home := passwd.Field(s.Passwd, passwd.PasswdHome); path.IsAbs(home) {
		return path.Clean(home)
	}
	return ""
}

func (s userState) in(group string) bool {
	return slices.ContainsFunc(s.In, func(m membership) bool { return m.Group == group })
}

func (users) Name(g *scrolls.Glyph) string { return accountArgumentsOf(g.Attrs).name }

// Preload finds the glyphs that cannot be applied on this host.
func (users) Preload(_ context.Context, w *port.World, glyphs []*scrolls.Glyph, resources []string) ([]port.Mistake, error) {
	return slices.Concat(duplicateNumbers(glyphs, "uid"), uidsOfReturning(w, glyphs, resources)), nil
}

// Look reads the user's lines from the account files, and the SSH keys from its home.
func (users) Look(_ context.Context, w *port.World, name string) (userState, error) {
	all, err := passwd.Read(w)
	if err != nil {
		return userState{}, err
	}
	s := userState{Places: map[string]int{}, SubUID: all.LinesOf(passwd.SubuidFile, name), SubGID: all.LinesOf(passwd.SubgidFile, name)}
	take := func(file string) string {
		line, at := all.Line(file, name)
		if at >= 0 {
			s.Places[file] = at
		}
		return line
	}
	s.Passwd, s.Shadow, s.OwnGroup, s.OwnGroupShadow = take(passwd.PasswdFile), take(passwd.ShadowFile), take(passwd.GroupFile), take(passwd.GshadowFile)
	take(passwd.SubuidFile)
	take(passwd.SubgidFile)
	s.There = s.Passwd != ""
	s.In = membershipsOf(all, name)
	s.Group = all.NameOf(passwd.GroupFile, s.gid())
	if s.There {
		err = observeHome(w, &s)
	}
	return s, err
}

// membershipsOf returns the user's position in each group that lists it, sorted by group.
func membershipsOf(a passwd.Lines, name string) []membership {
	found := map[string]*membership{}
	for _, file := range []string{passwd.GroupFile, passwd.GshadowFile} {
		for _, line := range a[file] {
			i, group := slices.Index(passwd.Members(line), name), passwd.Field(line, 0)
			if i < 0 {
				continue
			}
			if found[group] == nil {
				found[group] = &membership{Group: group, At: -1, AtShadow: -1}
			}
			if m := found[group]; file == passwd.GroupFile {
				m.At, m.Among = i, passwd.Members(line)
			} else {
				m.AtShadow, m.AmongShadow = i, passwd.Members(line)
			}
		}
	}
	var in []membership
	for _, group := range slices.Sorted(maps.Keys(found)) {
		in = append(in, *found[group])
	}
	return in
}

// groupNames returns the group name of each membership.
func groupNames(in []membership) []string {
	var names []string
	for _, m := range in {
		names = append(names, m.Group)
	}
	return names
}

// Carry copies the list of golem's changes from the last applied state into the state just read from the host.
// It clears the field Moved, because a move of SSH keys to a new home must not be repeated.
func (users) Carry(now, left userState) userState {
	now.bookkeeping, now.Moved = left.bookkeeping, nil
	return now
}

// Compared returns the values that decide whether two states of a user are equal. It omits line positions, the list of
// golem's changes, and the group named after the user, which another glyph may manage. If golem's SSH keys must be
// removed from a former home, it includes that home's path, because the states would otherwise look equal.
func (users) Compared(s userState) any {
	seen := []any{s.There, s.Passwd, s.Shadow, s.SubUID, s.SubGID, groupNames(s.In), s.HomeExists, s.Keys}
	if move := s.Moved; move != nil && !sameKeys(move.Was, move.Left) {
		seen = append(seen, move.From)
	}
	if s.Closed != nil || len(s.Restored) > 0 { // no other field shows a change of the crontab
		seen = append(seen, quotedPaths(s.Revoked), quotedPaths(s.Restored))
	}
	return seen
}

// Show returns a user's fields for the JSON plan.
func (users) Show(s userState) map[string]any {
	if !s.There {
		return nil
	}
	v := map[string]any{
		"group": s.Group, "comment": s.field("comment"), "home": s.field("home"), "shell": s.field("shell"),
		"groups": port.AnyList(groupNames(s.In)),
	}
	if uid := s.uid(); uid >= 0 {
		v["uid"] = uid
	}
	if s.Shadow != "" {
		v["locked"] = strings.HasPrefix(passwd.Field(s.Shadow, passwd.ShadowHash), "!")
		v["expires"] = expiryText(passwd.Field(s.Shadow, passwd.ShadowExpires))
	}
	if s.Keys != nil {
		v["authorized_keys"] = len(keyLines(*s.Keys))
	}
	return v
}

// firstFew joins up to five names, and adds the number of remaining names.
func firstFew(names []string) string {
	const few = 5
	if len(names) <= few {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:few], ", "), len(names)-few)
}
