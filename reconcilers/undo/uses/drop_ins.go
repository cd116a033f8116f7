package uses

import (
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
)

// addedDropIns returns the files that were added to a package's .d directories after its installation. It returns nil
// for a package without a program or timer. The list argument has the paths that only this package ships. /etc/NAME.d
// is always searched, because many packages ship a directory like /etc/logrotate.d.
func (f *finder) addedDropIns(name string, own []string) []string {
	isProgramOrTimer := func(at string) bool {
		return path.Ext(at) == ".timer" || slices.Contains([]string{"bin", "sbin"}, path.Base(path.Dir(at)))
	}
	if !slices.ContainsFunc(own, isProgramOrTimer) {
		return nil
	}
	dirs := []string{"/etc/" + name + ".d"}
	for _, at := range own {
		if host.Beneath(at, "/etc") && !host.HoldsUnits(at) {
			dirs = append(dirs, strings.TrimSuffix(strings.TrimSuffix(at, ".d"), ".conf")+".d", at+".d")
		}
	}
	return slices.DeleteFunc(f.filesSince(0, dirs...), func(at string) bool {
		return f.isUndone(at) || (!f.isWrittenSince(at) && !f.isUnpackedSince(at))
	})
}

// isUnpackedSince reports whether dpkg installed a conffile after f.Since. The file's mtime is no help, because it is
// the build time.
func (f *finder) isUnpackedSince(at string) bool {
	var st unix.Stat_t
	if unix.Lstat(path.Join(f.w.Host.Root, at), &st) != nil || st.Ctim.Nano() < f.Since {
		return false
	}
	times := port.Remember(f.w, "times of conffiles", func() map[string]int64 { return conffileTimes(f.w.Host) })
	return times[at] >= f.Since
}

// conffileTimes maps each conffile to the time at which dpkg last unpacked its package. It skips unreadable lists.
func conffileTimes(h *host.Host) map[string]int64 {
	times := map[string]int64{}
	infos, _ := dpkg.InfoFiles(h)
	for _, info := range infos {
		if info.Kind != "conffiles" {
			continue
		}
		if list, err := os.Lstat(path.Join(h.Root, dpkg.InfoFile{Owner: info.Owner, Kind: "list"}.Path())); err == nil {
			for file := range strings.FieldsSeq(port.ReadOrEmpty(h, info.Path())) {
				times[file] = list.ModTime().UnixNano()
			}
		}
	}
	return times
}
