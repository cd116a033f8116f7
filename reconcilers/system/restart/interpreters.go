package restart

import (
	"path"
	"slices"
	"strings"
)

// An interpreter describes a language runtime like Python. It closes its module files after loading them, so /proc does
// not show which are in use. golem assumes that a service that runs the interpreter uses all of them.
type interpreter struct {
	programs string // patterns for the names of its program, and of the library that embeds it
	dirs     string // patterns for its directories of modules
}

var interpreters = []interpreter{
	{"python[23]* libpython[23]*", "/usr/lib/python[23]*"},
	{"perl perl5* libperl.so*", "/usr/share/perl /usr/share/perl5 /usr/lib/*/perl /usr/lib/*/perl5 /usr/lib/*/perl-base"},
	{"ruby[0-9]* libruby*", "/usr/lib/ruby /usr/lib/*/ruby /usr/share/rubygems-integration /usr/lib/*/rubygems-integration"},
	{"php[0-9]* php-fpm* php-cgi* libphp*", "/usr/share/php"},
	{"node libnode.so*", "/usr/share/nodejs /usr/lib/nodejs /usr/lib/*/nodejs /usr/lib/node_modules"},
	{"libjvm.so", "/usr/share/java"},
	{"lua5* luajit* liblua*", "/usr/share/lua /usr/lib/*/lua"},
}

// runsIn reports whether the files that a process uses include the interpreter.
func (i interpreter) runsIn(uses []use) bool {
	return slices.ContainsFunc(uses, func(u use) bool { return matchesAny(i.programs, path.Base(u.file)) })
}

// modulesAmong returns the files that are in the interpreter's module directories.
func (i interpreter) modulesAmong(files []string) (modules []string) {
	isInside := map[string]bool{"/": false, ".": false}
	var inside func(dir string) bool
	inside = func(dir string) bool {
		if _, isKnown := isInside[dir]; !isKnown {
			isInside[dir] = inside(path.Dir(dir)) || matchesAny(i.dirs, dir)
		}
		return isInside[dir]
	}
	for _, file := range files {
		if inside(path.Dir(file)) {
			modules = append(modules, file)
		}
	}
	return modules
}

// matchesAny reports whether a name matches any of the space-separated patterns.
func matchesAny(patterns, name string) bool {
	for pattern := range strings.FieldsSeq(patterns) {
		if ok, _ := path.Match(pattern, name); ok { // the patterns are golem's own
			return true
		}
	}
	return false
}

// module returns one of the queried files that is a module of the interpreter, or "". If the files are already replaced,
// it returns the newest: a process that started after that file was written has loaded no old module.
func (f finder) module(i interpreter) string {
	if file, isKnown := f.modules[i]; isKnown {
		return file
	}
	f.modules[i] = ""
	youngest := int64(-1)
	for _, file := range i.modulesAmong(f.Files) {
		if at := changedAt(file); at > youngest {
			f.modules[i], youngest = file, at
		}
		if !f.AreReplaced {
			break
		}
	}
	return f.modules[i]
}
