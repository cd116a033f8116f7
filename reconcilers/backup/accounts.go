package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/data/files"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
)

// Debian gives a package's own account a number from firstServerID, and a person's from firstOrdinaryID.
const (
	firstServerID   = 100
	firstOrdinaryID = 1000
)

// An account is a user or a group that owns saved files, or has rights on them. A backup has no password.
type account struct {
	name, number                string
	group, home, shell, expires string // of a user
}

// accounts records the owners of saved files by name, and finds or creates them for a restore.
type accounts struct {
	host  *host.Host
	world *port.World
	state *hostState
	out   *output
}

// lookUp returns the lines that the name services have for some names or numbers. A key without an account has no line.
func (a *accounts) lookUp(ctx context.Context, database string, keys ...string) ([]string, error) {
	const someKeyIsMissing = 2
	if len(keys) == 0 {
		return nil, nil
	}
	keys = slices.Compact(slices.Sorted(slices.Values(keys)))
	out, err := a.host.Query(ctx, host.QueryTimeout, append([]string{"getent", "--", database}, keys...)...)
	if failed, ok := errors.AsType[*host.CommandError](err); ok && failed.Code == someKeyIsMissing {
		err = nil
	}
	return linesOf(string(out.Stdout)), err
}

// record adds the accounts with some numbers to a manifest.
func (a *accounts) record(ctx context.Context, m *manifest, ids map[files.ID]bool) error {
	var uids, gids, names []string
	for id := range ids {
		if id.IsGroup {
			gids = append(gids, fmt.Sprint(id.Number))
		} else {
			uids = append(uids, fmt.Sprint(id.Number))
		}
	}
	users, usersErr := a.lookUp(ctx, "passwd", uids...)
	for _, line := range users {
		names, gids = append(names, passwd.Field(line, 0)), append(gids, passwd.Field(line, 3))
	}
	groups, groupsErr := a.lookUp(ctx, "group", gids...)
	shadows, shadowsErr := a.lookUp(ctx, "shadow", names...)
	groupNames, expiry := map[string]string{}, map[string]string{}
	for _, line := range groups {
		m.groups = append(m.groups, account{name: passwd.Field(line, 0), number: passwd.Field(line, 2)})
		groupNames[passwd.Field(line, 2)] = passwd.Field(line, 0)
	}
	for _, line := range shadows {
		expiry[passwd.Field(line, 0)] = passwd.Field(line, 7)
	}
	for _, line := range users {
		field := func(i int) string { return passwd.Field(line, i) }
		m.users = append(m.users, account{field(0), field(2), groupNames[field(3)], field(5), field(6), expiry[field(0)]})
	}
	return errors.Join(usersErr, groupsErr, shadowsErr)
}

// ownerText formats the owner of a savedPath.
func (a *accounts) ownerText(e files.Entry, isNumeric bool) string {
	if !isNumeric {
		user, group := a.host.NSSName("passwd", int(e.Stat.Uid)), a.host.NSSName("group", int(e.Stat.Gid))
		if user != "" && group != "" {
			return user + ":" + group
		}
	}
	return fmt.Sprintf("+%d:+%d", e.Stat.Uid, e.Stat.Gid)
}

// ownerOf is the inverse of ownerText.
func (a *accounts) ownerOf(saved savedPath) (uid, gid int, err error) {
	user, group, _ := strings.Cut(saved.Owner, ":")
	uid, userErr := a.host.UserID(strings.TrimPrefix(user, "+"))
	gid, groupErr := a.host.GroupID(strings.TrimPrefix(group, "+"))
	return uid, gid, errors.Join(userErr, groupErr)
}

// createMissing adds the accounts of a manifest that this host lacks. Otherwise, their files would belong to whoever gets
// their numbers. It returns this host's number for each old one.
func (a *accounts) createMissing(ctx context.Context, m *manifest) (map[files.ID]uint32, error) {
	numbers := map[files.ID]uint32{}
	for i, one := range slices.Concat(m.groups, m.users) {
		old, err := strconv.ParseUint(one.number, 10, 32)
		id := files.ID{IsGroup: i < len(m.groups), Number: uint32(old)}
		if err == nil {
			numbers[id], err = a.create(ctx, one, id)
		}
		if err != nil {
			return nil, fmt.Errorf("create the account %s: %w", one.name, err)
		}
	}
	return numbers, nil
}

func (a *accounts) create(ctx context.Context, one account, old files.ID) (uint32, error) {
	find, numberOption, argv := a.host.GroupID, "--gid", []string{"groupadd"}
	if !old.IsGroup {
		find, numberOption = a.host.UserID, "--uid"
		argv = []string{"useradd", "--gid", cmp.Or(one.group, "nogroup"), "--home-dir", one.home, "--shell", one.shell, "--expiredate", one.expires}
	}
	if number, err := find(one.name); err == nil {
		return uint32(number), nil
	}
	if old.Number < firstOrdinaryID {
		argv = append(argv, "--system")
	} else if !old.IsGroup && !exists(one.home) {
		argv = append(argv, "--create-home")
	}
	if !old.IsGroup && a.state.hasBackup() { // on a host in use, somebody has deleted the account on purpose
		argv = append(argv, "--expiredate", "1")
		a.out.sayf("The deleted user %s owns restored files, so the account is back, but expired.", one.name)
	}
	if !a.hasAccount(old) {
		argv = append(argv, numberOption, one.number)
	}
	if _, err := a.host.Change(ctx, a.world.Timeout, append(argv, "--", one.name)...); err != nil {
		return 0, err
	}
	a.host.ForgetNames()
	a.world.Forget()
	number, err := find(one.name)
	return uint32(number), err
}

func (a *accounts) hasAccount(id files.ID) bool {
	database := "passwd"
	if id.IsGroup {
		database = "group"
	}
	return host.Remember(a.world.Cache, fmt.Sprint("has account ", id), func() bool { return a.host.NSSName(database, int(id.Number)) != "" })
}
