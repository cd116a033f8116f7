package mount

import (
	"io"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/mountinfo"
	"golem/reconcilers/port"
	"golem/reconcilers/system/devices"
)

// A Mount is an entry of the kernel's mount table; the zero value means that nothing is mounted. The journal stores it.
// A planned mount has only OnFile and the first three fields, with the declared values.
type Mount struct {
	Source  string `json:"source,omitempty"`
	Type    string `json:"type,omitempty"`
	Options string `json:"options,omitempty"` // of the mount, not of the file system
	// SystemOptions are the file system's options. Root is the directory within the file system that is mounted.
	SystemOptions string `json:"system_options,omitempty"`
	Root          string `json:"root,omitempty"`

	// Declared holds the options as the scroll declares them. It is set in the desired state of a remount.
	Declared string `json:"declared,omitempty"`
	// Named is the declared source of a mount that existed before golem, and Bind is "bind" or "rbind" for a bind mount.
	// golem needs both to restore the mount, and the kernel's table has neither.
	Named string `json:"named,omitempty"`
	Bind  string `json:"bind,omitempty"`

	// OnFile is true if the mount point is a file, whether or not anything is mounted on it.
	OnFile bool `json:"on_file,omitempty"`

	onDemand bool // nothing is mounted, but systemd mounts the line of /etc/fstab at the first use of the directory
}

// is reports whether anything is mounted.
func (m Mount) is() bool { return m.Type != "" }

// sameAs reports whether m and other differ only in their options, so that a remount can turn one into the other.
func (m Mount) sameAs(other Mount) bool {
	return m.is() && m.Source == other.Source && m.Type == other.Type && m.Root == other.Root
}

// table returns the kernel's mounts by mount point (proc_pid_mountinfo(5)). Of stacked mounts, it keeps the topmost.
func table(w *port.World) (map[string]Mount, error) {
	at, err := w.Resolve(mountinfo.Path, false)
	if err != nil {
		return nil, err
	}
	f, err := w.Host.OpenAt(at.Real)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(f)
	all := map[string]Mount{}
	for _, m := range mountinfo.Parse(string(text)) {
		all[m.At] = Mount{
			Source: m.Source, Type: m.Type, Root: m.Root,
			Options: strings.Join(m.Options, ","), SystemOptions: strings.Join(m.SuperOptions, ","),
		}
	}
	return all, host.Wrap(err, "read", mountinfo.Path)
}

// withExtDefaults adds the settings that the table of mounts leaves out because they are stored on an ext4 disk (tune2fs(8)).
func (m Mount) withExtDefaults(w *port.World) Mount {
	if !isExt(m.Type) {
		return m
	}
	shown := strings.Split(m.SystemOptions, ",")
	for word := range strings.FieldsSeq(port.ReadOrEmpty(w.Host, "/proc/fs/ext4/"+path.Base(devices.Resolve(w, m.Source))+"/options")) {
		if (settings{}).take(word, togglesOf(m.Type), valuesOf(m.Type)) && !slices.Contains(shown, word) {
			m.SystemOptions += "," + word
		}
	}
	return m
}

// holds reports whether m, the mount on the target directory, has the wanted source and type. It ignores the options.
func (m Mount) holds(w *port.World, target string, want spec) bool {
	if !m.is() {
		return false
	}
	source := devices.Resolve(w, want.source)
	mountsSubtrees := m.Type == "btrfs" || strings.HasPrefix(m.Type, "nfs")
	switch {
	case want.binds():
		there, err := w.Lstat(target)
		from, ferr := w.Lstat(source)
		return err == nil && ferr == nil && there.Ino == from.Ino && there.Dev == from.Dev
	case want.typ != "auto" && m.Type != want.typ && !strings.HasPrefix(m.Type, want.typ): // the kernel shows nfs as nfs4
		return false
	case m.Root != "/" && m.Root != "" && !mountsSubtrees:
		return false // only a subdirectory is mounted
	case strings.HasPrefix(m.Source, "/dev/loop"):
		_, name := host.Split(m.Source)
		file := strings.TrimSpace(port.ReadOrEmpty(w.Host, "/sys/block/"+name+"/loop/backing_file"))
		return source == file || source == m.Source
	case isSystems(target) && m.Type == want.typ && slices.Contains(deviceless, m.Type):
		return true // whoever mounted /dev/shm may have called it "tmpfs", "shm" or "none"
	}
	return source == devices.Resolve(w, m.Source)
}

// deviceless are the types of file system whose source is only a name.
var deviceless = []string{"tmpfs", "ramfs", "proc", "sysfs", "devtmpfs", "devpts", "mqueue", "hugetlbfs"}

// isSystems reports whether a directory belongs to the system or the kernel.
func isSystems(dir string) bool { return host.Protected[dir] || host.IsKernels(dir) }

// mountOf returns the mount that contains a path.
func mountOf(all map[string]Mount, name string) Mount {
	for ; !all[name].is() && name != "/" && name != "."; name = path.Dir(name) {
	}
	return all[name]
}
