package changeset

import (
	"crypto/md5"
	"fmt"
	"testing"
)

// withConffile returns the commands that have dpkg know a version of a package with /etc/app.conf.
func withConffile(version, text string) string {
	return fmt.Sprintf(`mkdir -p var/lib/dpkg/info; echo /etc/app.conf > var/lib/dpkg/info/app.list
		printf 'Package: app\nStatus: install ok installed\nVersion: %s\nConffiles:\n /etc/app.conf %x\n' > var/lib/dpkg/status; `,
		version, md5.Sum([]byte(text+"\n")))
}

func TestUndoOfAFileRespectsALaterUpgradeOrPurgeOfItsPackage(t *testing.T) {
	for name, c := range map[string]struct{ program, since, want string }{
		"nothing happened":           {"echo ours >> etc/app.conf", "", "one\n"},
		"dpkg held the new one back": {"echo ours >> etc/app.conf", withConffile("2", "two") + "echo two > etc/app.conf.dpkg-dist", "two\n"},
		"dpkg replaced it":           {"echo ours > etc/app.conf", withConffile("2", "two") + "echo two > etc/app.conf", "two\n"},
		"its package is purged":      {"rm etc/app.conf", "sed -i -e s/app$/other/ -e /Conffiles/,+1d var/lib/dpkg/status; rm var/lib/dpkg/info/app.list", ""},
	} {
		t.Run(name, func(t *testing.T) {
			tr := newTree(t, withConffile("1", "one")+"echo one > etc/app.conf")
			tr.install("tool", c.program)
			tr.sh(c.since)
			tr.undo("tool", Remove)
			files := tr.files()
			if got, dist := files["/etc/app.conf"], files["/etc/app.conf.dpkg-dist"]; got != c.want || dist != "" {
				t.Errorf("the file holds %q with %q beside it, want %q alone", got, dist, c.want)
			}
		})
	}
}
