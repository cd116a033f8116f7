// Package linktest has the rows of the table that crosses who made a link, and where it leads, with each feature that follows
// paths. The columns are in reconcilers/port/claims/enginetest, and those of backups and restores in reconcilers/backup.
package linktest

import (
	"errors"
	"fmt"
	"os"
	"path"
	"strings"
	"testing"
)

// The paths of each row. Link leads to Inside or to Outside.
const (
	Dir     = "/data/photos"
	Link    = Dir + "/library"
	Inside  = Dir + "/2026"
	Outside = "/data/guard"
)

// User is the uid of an ordinary user.
const User = 1001

// A Row is one way in which Link came about.
type Row struct {
	Name   string
	Target string // Inside or Outside
	// IsMounted is true if a container may write to Dir, and IsDeclared if a scroll has the link.
	IsMounted, IsDeclared bool
	DirOwner, LinkOwner   int
	// Refusal is a part of the message of each feature, or "" if all follow the link. If RefusalOfData is set, that is the one of
	// backups, restores and checkpoints.
	Refusal, RefusalOfData string
	// MayBeContainers is true if golem follows the link, although a container may have made it.
	MayBeContainers bool
}

// Rows returns the table's rows.
func Rows() []Row {
	const inUsersDir, ofUser = "is a link in a directory that other users may write to", "is not root's"
	return []Row{
		{Name: "root, inside", Target: Inside},
		{Name: "root, outside", Target: Outside},
		{Name: "golem in a mount, inside", Target: Inside, IsMounted: true, IsDeclared: true},
		{Name: "golem in a mount, outside", Target: Outside, IsMounted: true, IsDeclared: true},
		{Name: "user, inside", Target: Inside, DirOwner: User, LinkOwner: User, Refusal: inUsersDir, RefusalOfData: ofUser},
		{Name: "user, outside", Target: Outside, DirOwner: User, LinkOwner: User, Refusal: inUsersDir, RefusalOfData: ofUser},
		{Name: "container, inside", Target: Inside, IsMounted: true, MayBeContainers: true},
		{Name: "container, outside", Target: Outside, IsMounted: true, Refusal: "container may have made the link"},
	}
}

// Each runs a feature's column of the table.
func Each(t *testing.T, test func(*testing.T, Row)) {
	for _, row := range Rows() {
		t.Run(row.Name, func(t *testing.T) {
			if row.LinkOwner != 0 && os.Geteuid() != 0 {
				t.Skip("only root gives files away")
			}
			test(t, row)
		})
	}
}

// Text returns the link's text, which is relative, so that it works below any root.
func (r Row) Text() string {
	if r.Target == Inside {
		return path.Base(Inside)
	}
	return "../" + path.Base(Outside)
}

// Create makes the row's directories and its link below a root. source is Dir as the host's docker knows it.
func (r Row) Create(t *testing.T, root, source string) {
	t.Helper()
	err := errors.Join(os.MkdirAll(root+Inside, 0o755), os.MkdirAll(root+Outside, 0o755), os.Symlink(r.Text(), root+Link))
	if r.LinkOwner != 0 {
		err = errors.Join(err, os.Chown(root+Dir, r.DirOwner, r.DirOwner), os.Lchown(root+Link, r.LinkOwner, r.LinkOwner))
	}
	if err != nil {
		t.Fatal(err)
	}
	if r.IsMounted {
		Mount(t, root, source)
	}
}

// Mount gives the host below a root a container of docker that may write to a directory.
func Mount(t *testing.T, root, source string) {
	t.Helper()
	dir, config := root+"/var/lib/docker/containers/1", fmt.Sprintf(`{"MountPoints": {"/photos": {"Source": %q, "RW": true}}}`, source)
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(dir+"/config.v2.json", []byte(config), 0o600)); err != nil {
		t.Fatal(err)
	}
}

// Check fails unless a message names the link, who can have made it, and the path to declare instead.
func (r Row) Check(t *testing.T, message, refusal string) {
	t.Helper()
	for _, want := range []string{Link, refusal, "If the link is yours, declare " + r.Target} {
		if !strings.Contains(message, want) {
			t.Errorf("%q is not in: %s", want, message)
		}
	}
}
