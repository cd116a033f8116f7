package upgrade

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/room"
	"golem/reconcilers/undo/watch"
)

// sizes holds the inputs for estimating the disk space that an upgrade or rollback needs.
type sizes struct {
	old, paths int64 // the size and number of the replaced files
	new        int64 // the size of the new files
	boot       int64 // the bytes added to /boot
}

// spare is the extra disk space allowed for scripts, dpkg's database and the journal.
const spare = 4 << 20

// roomHint returns advice on freeing disk space.
func (k *work) roomHint() string {
	if k.wish.AutoremoveKernels {
		return "make room, as with apt-get clean or by removing a kernel that --autoremove-kernels keeps"
	}
	return "make room, as with apt-get clean or, in /boot, with golem upgrade --autoremove-kernels"
}

func lstat(h *host.Host, at string) (fs.FileInfo, error) { return os.Lstat(path.Join(h.Root, at)) }

// sizesOf returns the total size of the installed files, and of the new packages according to their control fields.
func sizesOf(h *host.Host, files []string, stanzas map[string]string) sizes {
	s := sizes{paths: int64(len(files))}
	for _, at := range files {
		if st, err := lstat(h, at); err == nil {
			s.old += st.Size()
		}
	}
	for _, stanza := range stanzas {
		fields := dpkg.Fields(stanza)
		kilobytes, _ := strconv.ParseInt(fields["Installed-Size"], 10, 64) // the field is optional
		packed, _ := strconv.ParseInt(fields["Size"], 10, 64)
		s.new += max(kilobytes<<10, packed)
	}
	return s
}

// checkRoom returns an error if a disk lacks space for the step. A rollback needs space for the old and new files at once.
func (k *work) checkRoom(h *host.Host) error {
	s := k.sizes
	needs := map[string]int64{path.Join(h.Root, "/usr"): max(s.new, s.old) + spare}
	if k.record.Unwatched == "" {
		needs[filepath.Dir(h.Running)] += s.old + s.paths*watch.EntrySize + spare
	}
	if s.boot > k.freedInBoot {
		needs[path.Join(h.Root, "/boot")] += s.boot - k.freedInBoot
	}
	type disk struct {
		dirs       []string
		need, free int64
	}
	disks := map[uint64]*disk{}
	for _, dir := range slices.Sorted(maps.Keys(needs)) {
		device, free, err := roomAt(dir)
		if err != nil {
			return err
		}
		if disks[device] == nil {
			disks[device] = &disk{free: free}
		}
		d := disks[device]
		if d.dirs, d.need = append(d.dirs, dir), d.need+needs[dir]; d.need > d.free {
			text := fmt.Sprintf("no room for %s: it needs %s, and %s are free", phrases.AndList(d.dirs), phrases.BytesText(d.need), phrases.BytesText(d.free))
			return phrases.WrapWithHint(&room.Error{Dir: dir, Size: d.need, Free: d.free, Text: text}, k.roomHint()+", or upgrade fewer packages at a time")
		}
	}
	return nil
}

// roomAt returns the device and free bytes of the file system that holds dir, or its nearest existing ancestor.
func roomAt(dir string) (device uint64, free int64, err error) {
	var st unix.Stat_t
	for unix.Stat(dir, &st) != nil && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
	}
	var disk unix.Statfs_t
	if err := unix.Statfs(dir, &disk); err != nil {
		return 0, 0, host.Wrap(err, "ask for the room in", dir)
	}
	return host.StatNode(&st).Dev, int64(disk.Bavail) * int64(disk.Bsize), nil
}

// measureKernels estimates the space that the downloaded kernels need in /boot. It assumes that each new initramfs is as
// large as the largest existing one.
func (k *work) measureKernels(ctx context.Context, w *port.World) error {
	initramfs := int64(0)
	names, err := w.Host.ReadDir("/boot")
	if err != nil {
		return err
	}
	for _, name := range names {
		if st, err := lstat(w.Host, "/boot/"+name); err == nil && strings.HasPrefix(name, "initrd.img") {
			initramfs = max(initramfs, st.Size())
		}
	}
	k.sizes.boot = 0
	for _, p := range k.record.Packages {
		if !isKernel(p.Name) || p.To == "" {
			continue
		}
		file, err := plainApt(ctx, w).FetchedFile(p.pinned())
		if err != nil {
			return err
		}
		out, err := w.Host.Query(ctx, w.Timeout, "dpkg-deb", "--contents", file)
		if err != nil {
			return host.Wrap(err, "list the files of", p.Name)
		}
		if size := sizeInBoot(string(out.Stdout)); size > 0 {
			k.sizes.boot += size + initramfs
		}
	}
	return nil
}

// sizeInBoot adds the sizes of the files in /boot that dpkg-deb --contents lists.
func sizeInBoot(contents string) (sum int64) {
	const size, name = 2, 5
	for line := range strings.Lines(contents) {
		if words := strings.Fields(line); len(words) > name && strings.HasPrefix(words[name], "./boot/") {
			n, _ := strconv.ParseInt(words[size], 10, 64) // device nodes have no size
			sum += n
		}
	}
	return sum
}
