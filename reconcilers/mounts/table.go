package mounts

import (
	"io"
	"path"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/mountinfo"
	"golem/reconcilers/port"
)

// A Mount is what the kernel has mounted on a directory; its zero value for nothing. The journal holds it.
type Mount struct {
	Source  string `json:"source,omitempty"`
	Type    string `json:"type,omitempty"`
	Options string `json:"options,omitempty"` // of the mount, not of the file system

	root string // the directory of the file system that is mounted
}

// is says whether anything is mounted.
func (m Mount) is() bool { return m.Type != "" }

// table reads what the kernel has mounted, by directory (proc_pid_mountinfo(5)). What was mounted last on one counts.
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
		all[m.At] = Mount{m.Source, m.Type, strings.Join(m.Options, ","), m.Root}
	}
	return all, host.Wrap(err, "read", mountinfo.Path)
}

// tags are the ways to name a device by what is on it, with the directories in which udev has links to it.
var tags = map[string]string{
	"LABEL": "by-label", "UUID": "by-uuid", "PARTLABEL": "by-partlabel", "PARTUUID": "by-partuuid", "ID": "by-id",
}

// device returns the device that a source names, as the run leaves links by now. Anything else is returned as it is.
func device(w *port.World, source string) string {
	if tag, value, ok := strings.Cut(source, "="); ok && tags[tag] != "" {
		value = strings.Trim(value, `"`)
		source = path.Join("/dev/disk", tags[tag], strings.NewReplacer(" ", `\x20`, "/", `\x2f`).Replace(value))
	}
	if !strings.HasPrefix(source, "/") {
		return source
	}
	at, err := w.Resolve(source, true)
	if err != nil {
		return source
	}
	return at.Real
}

// holds says whether what is mounted on a directory is what a glyph declares.
func (m Mount) holds(w *port.World, target string, want words) bool {
	source := device(w, want.source)
	switch {
	case !m.is():
		return false
	case hasOption(want.options, "bind", "rbind"):
		there, err := w.Lstat(target)
		from, ferr := w.Lstat(source)
		return err == nil && ferr == nil && there.Ino == from.Ino && there.Dev == from.Dev
	case want.typ != "auto" && m.Type != want.typ && !strings.HasPrefix(m.Type, want.typ): // nfs is nfs4
		return false
	case m.root != "/" && m.root != "" && m.Type != "btrfs" && !strings.HasPrefix(m.Type, "nfs"):
		return false // a part of it
	case strings.HasPrefix(m.Source, "/dev/loop"):
		_, name := host.Split(m.Source)
		file := strings.TrimSpace(port.ReadSmall(w.Host, "/sys/block/"+name+"/loop/backing_file"))
		return source == file || source == m.Source
	}
	return source == device(w, m.Source)
}

// visible are the options that the kernel tells of a mount.
var visible = []string{"ro", "nosuid", "nodev", "noexec", "noatime", "nodiratime", "nosymfollow"}

// lacks lists the options that a glyph wants and a mount does not have.
func (m Mount) lacks(options string) string {
	var all []string
	for _, name := range visible {
		if hasOption(options, name) && !hasOption(m.Options, name) {
			all = append(all, name)
		}
	}
	return strings.Join(all, ",")
}
