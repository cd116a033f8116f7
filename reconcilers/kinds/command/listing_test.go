package command

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"golem/reconcilers/host"
	"golem/reconcilers/undo/capture"
	"golem/reconcilers/undo/changeset"
)

// TestAListingOfThousandsOfFilesIsShort: what was there before comes first, and many files of one place are few lines.
func TestAListingOfThousandsOfFilesIsShort(t *testing.T) {
	w, _ := realCommand(t)
	none := host.Node{Type: host.Absent}
	dir, file := host.Node{Type: host.Dir, Mode: 0o755}, host.Node{Type: host.File, Mode: 0o644, Size: 2}
	out := &capture.Outcome{}
	add := func(before, after host.Node, format string, args ...any) {
		out.Paths = append(out.Paths, changeset.Path{Path: host.Bytes(fmt.Sprintf(format, args...)), Before: before, After: after})
	}
	add(none, dir, "/etc/empty")
	for i := range 3000 {
		add(none, file, "/etc/flat-%04d", i)
	}
	add(none, dir, "/opt/many")
	for i := range 4000 {
		add(none, file, "/opt/many/%04d", i)
	}
	for i := range 7 {
		add(none, file, "/usr/bin/tool%d", i)
	}
	for i := range 60 { // packages' own directories
		add(file, none, "/usr/share/doc/p%02d/copyright", i)
		for j := range 50 {
			add(none, file, "/usr/share/doc/p%02d/new%02d", i, j)
		}
	}
	closed := dir
	closed.Mode = 0o700
	add(dir, closed, "/usr/share/man")

	got, err := newLister(w, w.Host, out).list(true)
	if err != nil {
		t.Fatal(err)
	}
	want := `- /usr/share/doc/p00/copyright
- /usr/share/doc/p01/copyright
- /usr/share/doc/p02/copyright
- /usr/share/doc/p03/copyright
- /usr/share/doc/p04/copyright
- 55 more in /usr/share/doc (--json lists them)
~ /usr/share/man  0755 → 0700
+ /etc/empty/  no files
+ /etc/flat-0000  2 bytes
+ /etc/flat-0001  2 bytes
+ /etc/flat-0002  2 bytes
+ /etc/flat-0003  2 bytes
+ 2996 more in /etc (--json lists them)
+ /opt/many/  4000 files, 8 kB
+ /usr/bin/tool0  2 bytes
+ /usr/bin/tool1  2 bytes
+ /usr/bin/tool2  2 bytes
+ /usr/bin/tool3  2 bytes
+ /usr/bin/tool4  2 bytes
+ /usr/bin/tool5  2 bytes
+ /usr/bin/tool6  2 bytes
+ /usr/share/doc/p00/new00  2 bytes
+ /usr/share/doc/p00/new01  2 bytes
+ /usr/share/doc/p00/new02  2 bytes
+ /usr/share/doc/p00/new03  2 bytes
+ /usr/share/doc/p00/new04  2 bytes
+ 2995 more in /usr/share/doc (--json lists them)
`
	if diff := cmp.Diff(strings.Split(want, "\n"), strings.Split(got, "\n")); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}
