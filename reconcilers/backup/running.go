package backup

import (
	"path"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"

	"golem/reconcilers/data/files"
	"golem/reconcilers/data/pending"
	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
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

// A serverProgram is a server that golem knows by the name of its process.
type serverProgram struct {
	marks  []string       // the names in its directory that show its data
	lock   string         // an open file in that directory; "" if that is the working directory
	signal syscall.Signal // makes it save its data and exit, without waiting for its clients
}

var (
	mariadbProgram = &serverProgram{marks: []string{"ibdata1"}, signal: syscall.SIGTERM}
	// redisProgram has the mark ".", because its directory is empty until its first save.
	redisProgram = &serverProgram{marks: []string{".", "dump.rdb", "appendonly.aof", "appendonlydir"}, signal: syscall.SIGTERM}
	// dovecotProgram renames a mail at each change of its flags, and restic misses a file that is renamed under it.
	dovecotProgram = &serverProgram{}

	postgresProgram = &serverProgram{marks: []string{"PG_VERSION"}, signal: syscall.SIGINT}
	serverPrograms  = map[string]*serverProgram{
		"postgres": postgresProgram, "postmaster": postgresProgram, "mariadbd": mariadbProgram, "mysqld": mariadbProgram,
		"redis-server": redisProgram, "valkey-server": redisProgram, "keydb-server": redisProgram, "dovecot": dovecotProgram,
		"mongod": {marks: []string{"WiredTiger"}, lock: "WiredTiger.lock", signal: syscall.SIGTERM},
	}
)

// A runningServer is the main process of a serverProgram.
type runningServer struct {
	*serverProgram
	process proc.Process
	name    string
	files   []fileID
}

func runningServers(root string) (all []runningServer, _ error) {
	processes, err := proc.All(root)
	for _, p := range processes {
		name := p.Name()
		if program := serverPrograms[name]; program != nil && proc.Under(root, p.Parent()).Name() != name {
			all = append(all, runningServer{program, p, name, program.filesOf(p)})
		}
	}
	return all, host.Wrap(err, "list", "/proc")
}

func (s *serverProgram) filesOf(p proc.Process) (ids []fileID) {
	switch {
	case s == dovecotProgram && !p.IsInContainer():
		return []fileID{anyMaildir}
	case s.lock == "":
		return idsIn(p.Path("cwd"), s.marks)
	}
	for _, d := range p.Descriptors(0) {
		if path.Base(d.Target) == s.lock {
			ids = append(ids, idsIn(p.Path("root")+path.Dir(d.Target), s.marks)...)
		}
	}
	return ids
}

// databaseHomes may still be empty, since these servers keep their data in memory.
var databaseHomes = []string{"/var/lib/redis", "/var/lib/valkey"}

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
	case slices.Contains(pending.DatabaseFiles, e.Name):
	case e.IsDir() && (inUse[id] || slices.Contains(databaseHomes, e.Path)):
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
