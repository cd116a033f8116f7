package fake

import (
	"maps"
	"strings"
)

// A Habit is a typical behaviour of the maintainer scripts of real packages.
type Habit string

// In these descriptions, NAME is the package's name.
const (
	// GeneratesConfiguration writes /etc/NAME.d/made, and never removes it.
	GeneratesConfiguration Habit = "generates configuration"
	// GeneratesKey writes /etc/NAME.d/key, unless there is one.
	GeneratesKey Habit = "generates a key"
	// PurgesItsDirectory writes /var/lib/NAME/version. A purge deletes that directory and /etc/NAME.d.
	PurgesItsDirectory Habit = "purges its directory"
	// AddsLine appends a line to SharedFile, and never removes it. TidiesLine appends another one, and a purge removes that.
	AddsLine   Habit = "adds a line"
	TidiesLine Habit = "tidies its line"
	// AddsUser adds the user NAME, and never removes it.
	AddsUser Habit = "adds a user"
	// WritesIndex adds a file to IndexDir, and regenerates IndexFile on installation and removal.
	WritesIndex Habit = "writes an index"
	// Diverts adds a local diversion on installation, and deletes it on removal.
	Diverts Habit = "diverts"
)

// The files that the scripts of all packages share.
const (
	SharedFile = "/etc/hosts"
	IndexDir   = "/usr/share/index"
	IndexFile  = "/etc/index"
)

const updateIndex = "update-index " + IndexDir + " " + IndexFile + "\n"

// scriptsOf has the lines that each habit adds to the three scripts.
var scriptsOf = map[Habit]struct{ postinst, prerm, postrm string }{
	GeneratesConfiguration: {postinst: "echo made by NAME > /etc/NAME.d/made\n"},
	GeneratesKey:           {postinst: "new-key /etc/NAME.d/key\n"},
	PurgesItsDirectory:     {postinst: "echo 1 > /var/lib/NAME/version\n", postrm: "rm -rf /var/lib/NAME\nrm -rf /etc/NAME.d\n"},
	AddsLine:               {postinst: "add-line " + SharedFile + " 10.0.0.1 NAME\n"},
	TidiesLine:             {postinst: "add-line " + SharedFile + " 10.0.0.2 NAME\n", postrm: "remove-line " + SharedFile + " 10.0.0.2 NAME\n"},
	AddsUser:               {postinst: "adduser NAME\n"},
	WritesIndex:            {postinst: "echo entry > " + IndexDir + "/NAME\n" + updateIndex, prerm: "rm -rf " + IndexDir + "/NAME\n" + updateIndex},
	Diverts:                {postinst: "dpkg-divert --add /usr/share/NAME\n", prerm: "dpkg-divert --remove /usr/share/NAME\n"},
}

// With returns a copy of the package whose maintainer scripts also have the given habits.
func (p *Package) With(habits ...Habit) *Package { return p.WithAs(p.Name, habits...) }

// WithAs returns a copy of the package whose maintainer scripts also have the given habits. The scripts name their files
// and users after the given name, as a renamed package would.
func (p *Package) WithAs(name string, habits ...Habit) *Package {
	own := *p
	own.Conffiles, own.Ships = maps.Clone(p.Conffiles), maps.Clone(p.Ships)
	for _, habit := range habits {
		lines := scriptsOf[habit]
		own.Postinst += strings.ReplaceAll(lines.postinst, "NAME", name)
		own.Prerm += strings.ReplaceAll(lines.prerm, "NAME", name)
		own.Postrm += strings.ReplaceAll(lines.postrm, "NAME", name)
	}
	return &own
}

// Base returns a package for new test hosts. It provides the shared files that other packages' scripts edit.
func Base() *Package {
	return &Package{
		Name: "base", Version: "1.0", Arch: "all", Essential: true,
		Ships: map[string]string{IndexDir + "/base": "entry\n", "/usr/bin/sh": "shell\n", "/var/lib/misc/base": "base\n", "/etc/.pwd.lock": ""},
		Postinst: "echo 127.0.0.1 localhost > " + SharedFile + "\n" + updateIndex +
			"echo root:x:0:0::/root:/bin/sh > /etc/passwd\necho root:x:0: > /etc/group\n" +
			"dpkg-divert --add /usr/share/base\n",
	}
}
