package host

import (
	"slices"
	"testing"
)

func TestSyncCoversLocalDisksBelowTheRootAndNothingThatMayHang(t *testing.T) {
	table := parseMounts(`1 0 8:1 / / rw shared:1 - ext4 /dev/sda1 rw,errors=remount-ro
2 1 8:2 / /boot/efi rw - vfat /dev/sda2 rw
3 1 0:30 /@data /srv/my\040data rw - btrfs /dev/sdb rw
4 1 0:31 / /net rw - nfs4 server:/ rw
5 4 8:3 / /net/disk rw - ext4 /dev/sda3 rw
6 1 8:4 / /covered rw - ext4 /dev/sda4 rw
7 6 0:32 / /covered rw - fuse.sshfs  rw
8 1 8:5 / /windows rw - fuseblk /dev/sda5 rw
9 1 0:33 / /auto rw - autofs systemd-1 rw
10 9 8:6 / /auto rw - xfs /dev/sda6 rw
11 1 0:34 / /run rw - tmpfs tmpfs rw
12 11 8:7 / /run/media rw - exfat /dev/sda7 rw
13 1 8:8 / /broken rw - ext4 /dev/sda8 ro
14 1 7:0 / /snap ro - squashfs /dev/loop0 ro
15 1 0:35 / /etc rw - overlay overlay rw,upperdir=/only/in/the/initrd
16 1 0:36 / /container rw - overlay overlay rw,upperdir=/usr
17 1 0:37 / /srv2 rw - zfs pool rw
`)
	for root, want := range map[string][]string{
		"/":         {"/", "/boot/efi", "/srv/my data", "/auto", "/run/media", "/etc", "/srv2"},
		"/srv":      {"/my data"},
		"/net/disk": {"/"},
		"/home":     nil,
	} {
		var got []string
		for _, m := range localBelow(root, table) {
			got = append(got, m.at)
		}
		if !slices.Equal(got, want) {
			t.Errorf("below %s: %q, want %q", root, got, want)
		}
	}
}
