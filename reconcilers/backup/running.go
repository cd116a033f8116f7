package backup

import (
	"path"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/data/files"
	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/system/servers"
	"golem/reconcilers/undo/changeset"
)

// The files of a running server are no backup of it: they change during the copy, or lag behind its memory. This file finds the
// servers of an item's files. It compares inodes, since a container has paths of its own.

// A fileID identifies a file on the host, and in each container that mounts it.
type fileID struct{ device, inode uint64 }

// anyMaildir stands for all of Dovecot's mail, whose files it opens only for a moment.
var anyMaildir = fileID{}

// maildirMark is a file that Dovecot keeps in each Maildir.
const maildirMark = "dovecot-uidlist"

func idOf(st *unix.Stat_t) fileID { return fileID{uint64(st.Dev), st.Ino} }

// idsIn returns the ids of those of some names that exist in a directory.
func idsIn(dir string, names []string) (ids []fileID) {
	for _, name := range names {
		var st unix.Stat_t
		if unix.Stat(dir+"/"+name, &st) == nil {
			ids = append(ids, idOf(&st))
		}
	}
	return ids
}

// A runningServer is the main process of a server whose files are no backup while it runs.
type runningServer struct {
	data    servers.Data
	isMail  bool // Dovecot renames a mail at each change of its flags, and restic misses a file that is renamed under it
	process proc.Process
	name    string
	files   []fileID
}

func runningServers(root string) (all []runningServer, _ error) {
	processes, err := proc.All(root)
	for _, p := range processes {
		name := p.Name()
		known := servers.OfProcess(name)
		hasFiles := known != nil && (known.Data.Marks != "" || known == servers.Dovecot)
		if hasFiles && proc.Under(root, p.Parent()).Name() != name {
			s := runningServer{data: known.Data, isMail: known == servers.Dovecot, process: p, name: name}
			s.files = s.findFiles()
			all = append(all, s)
		}
	}
	return all, host.Wrap(err, "list", "/proc")
}

// marks returns the names that show the server's directory. One that is empty until the first save is its own mark.
func (s runningServer) marks() []string {
	if s.data.IsInMemory {
		return strings.Fields(". " + s.data.Marks)
	}
	return strings.Fields(s.data.Marks)
}

func (s runningServer) findFiles() (ids []fileID) {
	switch {
	case s.isMail && !s.process.IsInContainer():
		return []fileID{anyMaildir}
	case s.data.Lock == "":
		return idsIn(s.process.Path("cwd"), s.marks())
	}
	for _, d := range s.process.Descriptors(0) {
		if path.Base(d.Target) == s.data.Lock {
			ids = append(ids, idsIn(s.process.Path("root")+path.Dir(d.Target), s.marks())...)
		}
	}
	return ids
}

// serverData is an item's knowledge of its servers, which the second pass takes from the first.
type serverData struct {
	serverFiles   map[fileID]string // the files that show a server's data, each with the server's directory
	knownDirs     []string          // those directories whose server golem has seen running
	hasLiveServer bool
}

// noteServerFile records an entry that shows the directory of a server. inUse has the files of the running servers.
func (c *itemCopy) noteServerFile(e files.Entry, inUse map[fileID]bool) {
	dir, id := path.Dir(e.Path), idOf(&e.Stat)
	switch {
	case e.Name == maildirMark && c.project() == "":
		id = anyMaildir
	case servers.IsDataMark(e.Name):
	case e.IsDir() && (inUse[id] || servers.IsHomeOfDataInMemory(e.Path)):
		dir = e.Path
	default:
		return
	}
	if c.serverFiles == nil {
		c.serverFiles = map[fileID]string{}
	}
	c.serverFiles[id], c.HasDatabaseFiles = dir, c.HasDatabaseFiles || id != anyMaildir
}

// dirOf returns the directory in which a scanned item has files of a server, or "".
func (c *itemCopy) dirOf(s runningServer) string {
	for _, id := range s.files {
		if dir, has := c.serverFiles[id]; has {
			return dir
		}
	}
	return ""
}

// isNearTop reports whether a directory is at most two levels below one of some mounts. A deeper one is somebody's upload.
func isNearTop(dir string, mounts []string) bool {
	return changeset.Within(dir, mounts...) && !changeset.Within(path.Dir(path.Dir(path.Dir(dir))), mounts...)
}
