package access

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

func TestConformance(t *testing.T) {
	laws.Run(t, laws.Subject{
		Type:    Type(),
		Samples: map[string]func(t *rapid.T) scrolls.Attrs{"access": sampleAccess},
		Host:    drawLists,
		Lost:    []string{"/d"},
		Drift:   changeGrant,
	})
}

// changeGrant takes all permissions from the declared entry of the path's list.
func changeGrant(b *laws.Bench) string {
	at, tag := b.Root+port.Str(b.Glyph.Attrs, "path"), uint16(host.ACLUser)
	if b.Glyph.Attrs["group"] != nil {
		tag = host.ACLGroup
	}
	id, err := strconv.ParseUint(port.Str(b.Glyph.Attrs, "user")+port.Str(b.Glyph.Attrs, "group"), 10, 32)
	b.Must(err)
	xattrs, err := host.ReadXattrs(host.LinkXattrs{Path: at})
	b.Must(err)
	list, err := host.ParseACL(xattrs[host.ACLAccess])
	b.Must(err)
	b.Must(unix.Lsetxattr(at, host.ACLAccess, list.Set(tag, uint32(id), 0).Bytes(), 0))
	return ""
}

// sampleAccess draws a grant on what drawLists makes.
func sampleAccess(t *rapid.T) scrolls.Attrs {
	a := scrolls.Attrs{
		"path":  rapid.SampledFrom([]string{"/d", "/d/it"}).Draw(t, "path"),
		"perms": rapid.SampledFrom([]string{"r", "rx", "rwx", "w", "rX"}).Draw(t, "perms"),
	}
	a[rapid.SampledFrom([]string{"user", "group"}).Draw(t, "what")] = rapid.SampledFrom([]string{"1001", "1002"}).Draw(t, "who")
	if a["path"] == "/d" {
		a["default"], a["recursive"] = rapid.Bool().Draw(t, "default"), rapid.Bool().Draw(t, "recursive")
	}
	return a
}

// drawACL draws a list: none but the mode's, or some entries and a mask of any width.
func drawACL(t *rapid.T, name string) host.ACL {
	mode := rapid.SampledFrom([]int{0o700, 0o640, 0o755, 0o770, 0o604}).Draw(t, name+" mode")
	if os.Geteuid() != 0 {
		mode |= 0o700 // only root enters a directory without the right to
	}
	a := host.ModeACL(mode)
	for _, id := range []uint32{1001, 1003} {
		for _, tag := range []uint16{host.ACLUser, host.ACLGroup} {
			if rapid.IntRange(0, 3).Draw(t, fmt.Sprint(name, tag, id)) == 0 {
				a = a.Set(tag, id, rapid.IntRange(0, 7).Draw(t, "perm"))
			}
		}
	}
	mask := a.Union()
	if rapid.Bool().Draw(t, name+" odd mask") {
		mask = rapid.IntRange(0, 7).Draw(t, "mask")
	}
	if a.Named() || rapid.IntRange(0, 4).Draw(t, "a mask alone") == 0 {
		a = a.Set(host.ACLMask, host.NoID, mask)
	}
	return a
}

// drawLists makes a directory with files and another directory in it, each with lists.
func drawLists(b *laws.Bench) func() string {
	b.Must(os.MkdirAll(b.Root+"/d/in", 0o755))
	for _, name := range []string{"/d/it", "/d/in/deep", "/bystander"} {
		b.Must(os.WriteFile(b.Root+name, []byte(name), 0o644))
	}
	b.Must(os.Symlink("/bystander", b.Root+"/d/link"))
	for _, name := range []string{"/d/in", "/d/it", "/d"} {
		b.Must(unix.Lsetxattr(b.Root+name, host.ACLAccess, drawACL(b.T, name).Bytes(), 0))
	}
	if rapid.Bool().Draw(b.T, "a default") {
		b.Must(unix.Lsetxattr(b.Root+"/d", host.ACLDefault, drawACL(b.T, "default").Bytes(), 0))
	}
	return func() string { return printLists(b) }
}

// printLists is a fingerprint of the tree with all lists.
func printLists(b *laws.Bench) string {
	out := b.PrintFiles()
	b.Must(filepath.WalkDir(b.Root, func(p string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		x, err := host.ReadXattrs(host.LinkXattrs{Path: p})
		out += fmt.Sprintln(strings.TrimPrefix(p, b.Root), x)
		return err
	}))
	return out
}
