package effect

import (
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/reconcilers/system/servers"
)

// golem is certain that a server reads a file only if it can follow the server's own way there: from the main settings,
// through their include lines.

var (
	// includeLine captures the arguments of a line that includes more settings, in the syntax of most servers.
	includeLine = pattern.Of(`(?i)^\s*[!$@%]?(?:include(?:_dir|dir|optional|config|_try|_if_exists|-toplevel)?|import|conf-?(?:dir|file)|files)` +
		`(?:\(\s*file\s*=|[\s=:]+)(.*)`)
	// unusedName matches the names that editors, packages and people give to copies that no server is meant to read.
	unusedName = pattern.Of(`(^|/)(\.|README)[^/]*$|(~|\.(md|bak|old|orig|off|disabled|example|sample|swp|(dpkg|ucf)-\w+|rpm(new|save)))$`)
	// clientSettings matches the files that a server includes, but whose groups are for its clients.
	clientSettings = pattern.Of(`^/etc/(mysql|my\.cnf\.d)/(.*/)?([^/]*(client|dump|_safe)[^/]*|mysql\.cnf)$`)
)

// maxSettingsFiles limits the files that golem follows for one server.
const maxSettingsFiles = 20000

// A settingsTree has the files that one service loads at its start or reload.
type settingsTree struct {
	view   view
	server *servers.Server
	// bases are the directories in which a relative name begins, besides that of the including file.
	bases []string

	files    map[string]bool // with the targets of links, and the named files that do not exist yet
	globs    []string
	followed map[string]bool
	texts    []string

	syntax   servers.Syntax // nil unless the caller wants the settings
	settings servers.Settings
}

// settingsOf returns the files that a service loads: those of its command line and of its description, and all that they include.
func (x *readerIndex) settingsOf(s *service) *settingsTree {
	if x.trees[s.ID] == nil {
		x.trees[s.ID] = readSettingsTree(view{root: rootfs.Root(x.host.Root), maxBytes: maxFileBytes}, s, nil)
	}
	return x.trees[s.ID]
}

// settingsIn returns the settings that a service would load from some versions of its files.
func settingsIn(v view, s *service) servers.Settings {
	syntax := servers.OfUnit(s.ID).Load.Syntax
	if syntax == nil {
		return nil
	}
	return readSettingsTree(v, s, syntax).settings
}

func readSettingsTree(v view, s *service, syntax servers.Syntax) *settingsTree {
	server := servers.OfUnit(s.ID)
	t := &settingsTree{view: v, server: server, bases: server.BasesOf(s.ID), files: map[string]bool{}, followed: map[string]bool{}, syntax: syntax}
	mains := server.SettingsOf(s.ID)
	if len(mains) > 0 && server.RelativeTo == "" {
		t.bases = append(t.bases, topOf(mains[0]))
	}
	t.add(slices.Concat(mains, server.Load.FilesReadAtStart())...)
	for _, glob := range slices.Concat(mains, s.arguments) {
		for _, file := range v.glob(glob) {
			if s.mayRead(file) {
				t.follow(file)
			}
		}
	}
	return t
}

// follow adds a file, and the files that its lines include or load.
func (t *settingsTree) follow(file string) {
	if t.followed[file] || len(t.followed) > maxSettingsFiles {
		return
	}
	target := t.view.real(file)
	text := t.view.read(target)
	t.followed[file], t.files[file], t.files[target] = true, true, true
	if text == "" {
		return
	}
	t.texts = append(t.texts, text)
	var own servers.Settings
	if t.syntax != nil {
		own = t.syntax(file, text)
	}
	keepUpTo := func(number int) {
		for ; len(own) > 0 && own[0].Line <= number; own = own[1:] {
			own[0].File, own[0].Target = file, target
			t.settings = append(t.settings, own[0])
		}
	}
	number := 0
	for line := range strings.Lines(text) {
		number++
		line, _, _ = strings.Cut(line, "#")
		if t.syntax == nil && t.server.Loads != nil && t.server.Loads().MatchString(line) {
			t.add(t.pathsIn(line, file)...)
		}
		for _, glob := range t.pathsIn(includesIn(line), file) {
			keepUpTo(number)
			t.include(glob)
		}
	}
	keepUpTo(number)
}

// includesIn returns the arguments of the includes in a line, which may have several statements, as in nginx.
func includesIn(line string) (arguments string) {
	if isComment := strings.HasPrefix(strings.TrimSpace(line), ";"); isComment {
		return ""
	}
	for statement := range strings.FieldsFuncSeq(line, func(r rune) bool { return strings.ContainsRune(";{}", r) }) {
		if include := includeLine().FindStringSubmatch(statement); include != nil {
			arguments += include[1] + " "
		}
	}
	return arguments
}

// include follows the files of a glob, or of a directory.
func (t *settingsTree) include(glob string) {
	if !port.IsPattern(glob) && t.view.isDir(glob) {
		glob += "/*.c[on]*f" // .conf and .cnf
	}
	t.add(glob)
	for _, file := range t.view.glob(glob) {
		t.follow(file)
	}
}

// add records paths and globs that the service loads.
func (t *settingsTree) add(paths ...string) {
	for _, p := range paths {
		if port.IsPattern(p) {
			t.globs = appendNew(t.globs, p)
		} else {
			t.files[p] = true
		}
	}
}

// pathsIn returns the paths that the words of a line in a file may stand for.
func (t *settingsTree) pathsIn(line, file string) (paths []string) {
	for word := range strings.FieldsFuncSeq(line, func(r rune) bool { return strings.ContainsRune(" \t\r\n\"';,(){}", r) }) {
		switch {
		case path.IsAbs(word):
			paths = append(paths, path.Clean(word))
		case strings.ContainsAny(word, "./_") && !strings.Contains(word, "$"):
			for _, dir := range appendNew([]string{path.Dir(file)}, t.bases...) {
				paths = append(paths, path.Join(dir, word))
			}
		}
	}
	return paths
}

// has reports whether the service loads a file, or would once the file exists.
func (t *settingsTree) has(file string) bool {
	if clientSettings().MatchString(file) || unusedName().MatchString(file) {
		return false
	}
	return t.files[file] || slices.ContainsFunc(t.globs, matcherOf(file))
}

// rulesOut reports whether golem has read a known server's settings, and none of them has a file's name.
func (t *settingsTree) rulesOut(file string) bool {
	isKnown := t.server.Settings != "" && len(t.texts) > 0
	return isKnown && (clientSettings().MatchString(file) || !slices.ContainsFunc(t.texts, func(text string) bool { return namesOutsideComments(text, file) }))
}

func namesOutsideComments(text, file string) bool {
	name := "/" + path.Base(file)
	if !strings.Contains(text, name) {
		return false
	}
	for line := range strings.Lines(text) {
		if line, _, _ = strings.Cut(line, "#"); strings.Contains(line, name) {
			return true
		}
	}
	return false
}

// isZoneFile reports whether a file outside /etc lies where BIND keeps zones.
func isZoneFile(file string) bool {
	return slices.ContainsFunc(servers.Bind.BasesOf(""), func(dir string) bool { return host.Beneath(file, dir) })
}

// hasInDir reports whether a file is one of a server's settings, or lies in their directory.
func hasInDir(s *servers.Server, file string) bool {
	return slices.ContainsFunc(s.SettingsOf(file), func(glob string) bool {
		dir := path.Dir(glob)
		if dir == "/etc" || dir == "/etc/systemd" {
			dir = strings.TrimSuffix(glob, ".conf") + ".d"
		}
		return matcherOf(file)(glob) || triggers.Contains(dir, file)
	})
}
