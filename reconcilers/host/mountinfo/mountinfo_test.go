package mountinfo

import (
	"reflect"
	"testing"
)

func TestEveryMountinfoFieldIsParsedAndUnescaped(t *testing.T) {
	got := Parse(`3 1 0:30 /@my\040data /srv/a\134040b rw,nosuid shared:1 master:2 - btrfs /dev/x\0431 rw,subvol=/my\040data
a line that is no mount
7 6 0:32 / /covered ro - fuse.sshfs  rw
`)
	want := []Mount{
		{"0:30", "/@my data", `/srv/a\040b`, "btrfs", "/dev/x#1", []string{"rw", "nosuid"}, []string{"rw", "subvol=/my data"}},
		{"0:32", "/", "/covered", "fuse.sshfs", "", []string{"ro"}, []string{"rw"}},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestAMountIsWritableOnlyIfItsFileSystemIs(t *testing.T) {
	for line, want := range map[string]bool{
		"rw - ext4 /dev/a rw,errors=remount-ro": true,
		"ro - ext4 /dev/a rw":                   false,
		"rw - ext4 /dev/a ro":                   false,
		"rw - ext4 /dev/a rw,emergency_ro":      false,
	} {
		if got := Parse("1 0 8:1 / / " + line)[0].Writable(); got != want {
			t.Errorf("%s: writable is %v", line, got)
		}
	}
}
