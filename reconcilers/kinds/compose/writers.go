package compose

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// dockerGroup is the group whose members may use docker, and so are as powerful as root.
const dockerGroup = "docker"

// A writerSearch finds the users who can write a file, but may not use docker.
type writerSearch struct {
	w *port.World
	// members has the names of each local group's users, by the group's id. It is nil until the first use.
	members map[int][]string
}

// writerOf returns such a user of a file, like "the user dev", or "" if there is none. Whoever can write a directory
// above the file can replace the file.
func (s *writerSearch) writerOf(file string) (string, error) {
	target := realPath(s.w, file)
	for _, p := range slices.Concat([]string{file, target}, host.Ancestors(file), host.Ancestors(target)) {
		n, err := s.w.Look(p)
		if err != nil {
			return "", err
		}
		if n.Type != host.File && n.Type != host.Dir {
			continue
		}
		if _, isPlanned := s.w.Planned(p); !isPlanned && n.Mode&0o020 != 0 { // the group's bit may be the mask of an ACL
			if n, err = s.w.Host.Observe(s.w.Dirs, p, 0); err != nil {
				return "", err
			}
		}
		if writer, err := s.directWriterOf(n); writer != "" || err != nil {
			return writer, err
		}
	}
	return "", nil
}

// directWriterOf is like writerOf, but looks only at the owner, mode and ACL of one file or directory.
func (s *writerSearch) directWriterOf(n host.Node) (string, error) {
	const groupMayWrite, othersMayWrite, sticky, aclMayWrite = 0o020, 0o002, 0o1000, 2
	uids, gids := []int{n.UID}, []int{}
	switch {
	case n.Mode == host.Any, n.Type == host.Dir && n.Mode&sticky != 0: // only a file's owner can replace it in such a directory
	case n.Mode&othersMayWrite != 0:
		return "every user", nil
	case n.Mode&groupMayWrite != 0:
		for _, entry := range host.NodeACL(n) {
			switch {
			case entry.Perm&aclMayWrite == 0:
			case entry.Tag == host.ACLUser:
				uids = append(uids, int(entry.ID))
			case entry.Tag == host.ACLGroup:
				gids = append(gids, int(entry.ID))
			case entry.Tag == host.ACLGroupObj && n.GID != host.Any:
				gids = append(gids, n.GID)
			}
		}
	}
	for _, uid := range uids {
		if mayUse, err := s.mayUseDocker(uid); !mayUse || err != nil {
			return "the user " + s.w.Host.UserName(uid), err
		}
	}
	for _, gid := range gids {
		if err := s.readMembers(); err != nil {
			return "", err
		}
		members, isLocal := s.members[gid]
		if !isLocal || slices.ContainsFunc(members, func(name string) bool { return !s.isDockerUser(name) }) {
			return "the group " + s.w.Host.GroupName(gid), nil
		}
	}
	return "", nil
}

func (s *writerSearch) mayUseDocker(uid int) (bool, error) {
	if uid == 0 || uid == host.Any || uid == os.Geteuid() {
		return true, nil
	}
	if err := s.readMembers(); err != nil {
		return false, err
	}
	return s.isDockerUser(s.w.Host.UserName(uid)) || s.isDockerUser(s.w.Host.NSSName("passwd", uid)), nil
}

func (s *writerSearch) isDockerUser(name string) bool {
	gid, hasGroup := s.w.Host.Names().Groups[dockerGroup]
	return name == "root" || (hasGroup && slices.Contains(s.members[gid], name))
}

// readMembers fills s.members from /etc/group, and from the primary groups in /etc/passwd.
func (s *writerSearch) readMembers() error {
	if s.members != nil {
		return nil
	}
	groups, err := s.readTable("/etc/group")
	if err != nil {
		return err
	}
	users, err := s.readTable("/etc/passwd")
	if err != nil {
		return err
	}
	s.members = map[int][]string{}
	for _, fields := range groups {
		if gid, err := strconv.Atoi(fields[2]); err == nil {
			s.members[gid] = append(s.members[gid], strings.FieldsFunc(fields[3], func(r rune) bool { return r == ',' })...)
		}
	}
	for _, fields := range users {
		if gid, err := strconv.Atoi(fields[3]); err == nil {
			s.members[gid] = append(s.members[gid], fields[0])
		}
	}
	return nil
}

// readTable returns the lines of a file like /etc/passwd that have at least four fields. A missing file has none.
func (s *writerSearch) readTable(file string) (rows [][]string, _ error) {
	f, err := s.w.Host.OpenAt(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, host.Wrap(err, "read", file)
	}
	defer f.Close()
	text, err := io.ReadAll(f)
	for line := range strings.Lines(string(text)) {
		if fields := strings.Split(strings.TrimSpace(line), ":"); len(fields) >= 4 {
			rows = append(rows, fields)
		}
	}
	return rows, host.Wrap(err, "read", file)
}
