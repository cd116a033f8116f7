package fake

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// The files in /proc that Kernel maintains.
const (
	MountInfo = "/proc/self/mountinfo"
	Swaps     = "/proc/swaps"
	Modules   = "/proc/modules"
)

// SwapsHead is the header line of /proc/swaps.
const SwapsHead = "Filename\tType\tSize\tUsed\tPriority\n"

// Kernel simulates the programs for mounts, swap space and modules by editing /proc in a file tree. It has two
// modules: br_netfilter depends on bridge, whose alias is rtnl-link-bridge.
type Kernel struct{ Root string }

// Run simulates a command. ok is false if Kernel does not know the program.
func (k Kernel) Run(argv ...string) (a Answer, ok bool) {
	last := argv[len(argv)-1]
	switch argv[0] {
	case "mount":
		return k.mount(argv, last), true
	case "umount":
		return k.change(MountInfo, func(table string) (string, error) {
			rest := without(table, last)
			if rest == table {
				return table, errors.New("umount: " + last + ": not mounted.")
			}
			return rest, k.unbindFile(last)
		}), true
	case "mkswap":
		if len(argv) > 2 { // as on Debian 11
			return Answer{Err: "mkswap: unrecognized option '" + argv[1] + "'", Code: 1}, true
		}
		return answerOf(Sign(k.Root + last)), true
	case "swapon":
		priority := "-2"
		if _, rest, ok := strings.Cut(strings.Join(argv, ","), "pri="); ok {
			priority, _, _ = strings.Cut(rest, ",")
		}
		return k.change(Swaps, func(table string) (string, error) { return table + last + "\tfile\t1020\t0\t" + priority + "\n", nil }), true
	case "swapoff":
		return k.change(Swaps, func(table string) (string, error) {
			return strings.Join(slices.DeleteFunc(strings.SplitAfter(table, "\n"), func(line string) bool { return strings.HasPrefix(line, last+"\t") }), ""), nil
		}), true
	case "modprobe":
		return k.modprobe(last, argv[1] == "--show-depends"), true
	case "rmmod":
		return k.change(Modules, func(table string) (string, error) { return unloaded(table, last) }), true
	}
	return Answer{}, false
}

func (k Kernel) modprobe(name string, onlyShow bool) Answer {
	const dir = "insmod /lib/modules/6.1.0/kernel/net/bridge/"
	files, table := dir+"bridge.ko.xz \n", "bridge 1 0 - Live 0x0\n"
	if name != "bridge" && name != "rtnl_link_bridge" {
		files, table = files+dir+"br_netfilter.ko.xz \n", "bridge 1 1 br_netfilter, Live 0x0\nbr_netfilter 1 0 - Live 0x0\n"
	}
	if onlyShow {
		return Answer{Out: files}
	}
	return k.change(Modules, func(string) (string, error) { return table, nil })
}

// change replaces the content of a file in /proc with the result of fn.
func (k Kernel) change(table string, fn func(string) (string, error)) Answer {
	text, err := os.ReadFile(k.Root + table)
	if err != nil {
		return answerOf(err)
	}
	next, err := fn(string(text))
	if err != nil {
		return Answer{Err: err.Error(), Code: 32}
	}
	return answerOf(os.WriteFile(k.Root+table, []byte(next), 0o644))
}

func (k Kernel) mount(argv []string, target string) Answer {
	if _, err := os.Stat(k.Root + target); err != nil {
		return Answer{Err: "mount: " + target + ": mount point does not exist.", Code: 32}
	}
	shown := "rw,relatime"
	if at := slices.Index(argv, "-o"); at >= 0 && strings.Contains(argv[at+1], "nodev") {
		shown = "rw,nodev,relatime"
	}
	if source, err := os.Stat(k.Root + argv[len(argv)-2]); err == nil && source.Mode().IsRegular() && slices.Contains(argv, "none") {
		return k.bindFile(argv[len(argv)-2], target, shown)
	}
	return k.change(MountInfo, func(table string) (string, error) {
		return without(table, target) + fmt.Sprintf("2 1 0:9 / %s %s - tmpfs tmpfs rw,size=4k\n", target, shown), nil
	})
}

// hiddenFile returns the place of a file while another is bound on it.
func (k Kernel) hiddenFile(target string) string {
	return k.Root + "/proc/hidden" + strings.ReplaceAll(target, "/", "-")
}

// bindFile simulates a bind mount of a file with a hard link.
func (k Kernel) bindFile(source, target, options string) Answer {
	return k.change(MountInfo, func(table string) (string, error) {
		err := errors.Join(os.Rename(k.Root+target, k.hiddenFile(target)), os.Link(k.Root+source, k.Root+target))
		return table + fmt.Sprintf("2 1 8:1 %s %s %s - ext4 /dev/sda1 rw\n", source, target, options), err
	})
}

// unbindFile brings back the file that bindFile has hidden, if any.
func (k Kernel) unbindFile(target string) error {
	if err := os.Rename(k.hiddenFile(target), k.Root+target); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

// without returns a mount table without the mounts on target.
func without(table, target string) string {
	return strings.Join(slices.DeleteFunc(strings.SplitAfter(table, "\n"), func(line string) bool { return strings.Contains(line, " "+target+" ") }), "")
}

// unloaded returns the content of /proc/modules after rmmod, or an error if the module is in use.
func unloaded(table, name string) (string, error) {
	netfilter := strings.Contains("\n"+table, "\nbr_netfilter ")
	switch {
	case name == "br_netfilter" && netfilter:
		return "bridge 1 0 - Live 0x0\n", nil
	case name == "bridge" && !netfilter:
		return "", nil
	}
	return table, errors.New("rmmod: ERROR: Module " + name + " is in use by: br_netfilter")
}

// Sign writes mkswap's signature at the end of a file's first page.
func Sign(file string) error {
	f, err := os.OpenFile(filepath.Clean(file), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt([]byte("SWAPSPACE2"), int64(os.Getpagesize()-10))
	return errors.Join(err, f.Close())
}
