package servers

import (
	"path"
	"slices"
	"strings"
	"sync"
	"syscall"

	"golem/reconcilers/host"
)

// Data says where a server keeps its data, and how golem must treat those files.
type Data struct {
	// Dirs are the places of the data on a host. The first one that is not empty counts.
	Dirs string
	// Packages may convert the data when they move to another series, so that the older series cannot read it.
	Packages string
	Series   int // the number of leading parts of a version that identify a series
	// Unit is the server's service, if Packages ship no unit file.
	Unit string
	// IsNotCopied is true if golem takes no checkpoint by itself before such an update.
	IsNotCopied bool

	// Marks are the names that show the server's directory. The files of such a server are no backup while it runs.
	Marks string
	// Lock is an open file in that directory. Without one, that is the working directory.
	Lock string
	// StopSignal makes the server save its data and exit, without waiting for its clients.
	StopSignal syscall.Signal
	// IsInMemory is true if the directory may be empty until the server stops.
	IsInMemory bool

	// Images are the last names of the server's usual images, each of which has a volume for the data.
	Images string
	// ImageDirs are the places of the data in a container, if no other program uses those.
	ImageDirs string
}

// OfImage returns the server that an image like library/redis:7 has, or nil.
func OfImage(image string) *Server {
	image, _, _ = strings.Cut(image, "@")
	name, _, _ := strings.Cut(path.Base(image), ":")
	return find(func(s *Server) bool { return matchesAny(s.Data.Images, name) })
}

// KeepsDataInMemory reports whether the server of an image may have no file until it stops.
func KeepsDataInMemory(image string) bool {
	s := OfImage(image)
	return s != nil && s.Data.IsInMemory
}

// IsDataInImage reports whether a path of a container is a known server's directory of data, or lies in one.
func IsDataInImage(target string) bool {
	isAbove := func(dir string) bool { return target == dir || host.Beneath(target, dir) }
	return find(func(s *Server) bool { return slices.ContainsFunc(strings.Fields(s.Data.ImageDirs), isAbove) }) != nil
}

// IsDataMark reports whether one of the servers marks its directory by a file with this name.
func IsDataMark(name string) bool { return dataMarks()[name] }

// dataMarks is a set, since a backup asks for each file.
var dataMarks = sync.OnceValue(func() map[string]bool {
	marks := map[string]bool{}
	for _, s := range all {
		for name := range strings.FieldsSeq(s.Data.Marks) {
			marks[name] = true
		}
	}
	return marks
})

// IsHomeOfDataInMemory reports whether a directory belongs to a server that may have no file there until it stops.
func IsHomeOfDataInMemory(dir string) bool {
	return find(func(s *Server) bool { return s.Data.IsInMemory && s.Data.Dirs == dir }) != nil
}
