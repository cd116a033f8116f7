package sshd

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
)

const (
	configDir = "/etc/ssh"
	// ConfigFile is sshd's main file.
	ConfigFile = configDir + "/sshd_config"
)

// A Line is a setting in one of sshd's files. `sshd -T` prints the result of all lines, but not where it comes from.
type Line struct {
	File    string
	Number  int    // counted from 1
	Keyword string // in lower case
	Words   []string
	Text    string
	// InMatch is true below a Match line, and dependsOnClient if that line asks for an address or a port.
	InMatch, dependsOnClient bool
	// MatchLine is the last Match line above, and Match has the Criteria of all Match lines that apply.
	MatchLine, Match string
}

// maxIncludeDepth is how deep sshd follows Include lines.
const maxIncludeDepth = 16

// Files reads the files of a host.
type Files interface {
	Read(path string) string
	Glob(pattern string) []string
}

// Place returns a text like "line 3 of /etc/ssh/sshd_config".
func (l Line) Place() string { return fmt.Sprintf("line %d of %s", l.Number, host.Quoted(l.File)) }

// splitLine returns the keyword of a line in lower case, and its words. It returns no words for a comment.
func splitLine(text string) (keyword string, words []string) {
	words = strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" \t\r\n=\"", r) })
	if comment := slices.IndexFunc(words, func(word string) bool { return word[0] == '#' }); comment >= 0 {
		words = words[:comment]
	}
	if len(words) == 0 {
		return "", nil
	}
	return strings.ToLower(words[0]), words[1:]
}

// ParseLines returns the settings in a text without Match or Include lines.
func ParseLines(text string) (all []Line) {
	for i, line := range strings.Split(text, "\n") {
		if keyword, words := splitLine(line); len(words) > 0 {
			all = append(all, Line{Number: i + 1, Keyword: keyword, Words: words, Text: strings.TrimSpace(line)})
		}
	}
	return all
}

// readLines returns the settings of outer.File and of its includes, in sshd's order. outer says in which block the file is included.
func readLines(files Files, outer Line, depth int) (all []Line) {
	isOfClient := func(word string) bool {
		return slices.Contains([]string{"address", "host", "localaddress", "localport", "rdomain"}, strings.ToLower(word))
	}
	block := outer
	for _, line := range ParseLines(files.Read(outer.File)) {
		switch {
		case line.Keyword == "match":
			block.InMatch, block.dependsOnClient = true, outer.dependsOnClient || slices.ContainsFunc(line.Words, isOfClient)
			block.MatchLine, block.Match = line.Text, strings.TrimSpace(outer.Match+" "+Criteria(line.Words))
		case line.Keyword == "include" && depth < maxIncludeDepth:
			for _, pattern := range line.Words {
				for _, file := range glob(files, pattern) {
					block.File = file
					all = append(all, readLines(files, block, depth+1)...)
				}
			}
		default:
			line.File, line.InMatch, line.dependsOnClient = outer.File, block.InMatch, block.dependsOnClient
			line.MatchLine, line.Match = block.MatchLine, block.Match
			all = append(all, line)
		}
	}
	return all
}

// glob returns the files of an Include line's pattern. As in sshd, a wildcard matches no hidden file.
func glob(files Files, pattern string) []string {
	isHidden := func(file string) bool { return strings.HasPrefix(path.Base(file), ".") }
	return slices.DeleteFunc(files.Glob(absolute(configDir, pattern)), func(file string) bool { return isHidden(file) && !isHidden(pattern) })
}

func absolute(dir, name string) string {
	if path.IsAbs(name) {
		return name
	}
	return path.Join(dir, name)
}

// Lines returns the lines with a keyword, in any case, in the order in which sshd reads them.
func (s *Server) Lines(keyword string) []Line {
	return slices.DeleteFunc(slices.Clone(s.lines), func(l Line) bool { return !strings.EqualFold(l.Keyword, keyword) })
}

// dependsOnClient reports whether a setting may differ by the client's address or the port.
func (s *Server) dependsOnClient(keyword string) bool {
	return slices.ContainsFunc(s.Lines(keyword), func(l Line) bool { return l.dependsOnClient })
}

// WithDropIn returns the server as it would be with a text, which has no Match line, in one of its drop-ins. The text
// counts for Settings and Login, and not for Lines. WithDropIn returns false if the main file does not include that drop-in.
func (s *Server) WithDropIn(dropIn, text string) (*Server, bool) {
	var main strings.Builder
	isIncluded := false
	for line := range strings.Lines(s.root.Read(ConfigFile)) {
		keyword, patterns := splitLine(line)
		if keyword != "include" {
			main.WriteString(line)
			continue
		}
		for _, pattern := range patterns {
			files := glob(s.root, pattern)
			if isMatch, _ := path.Match(absolute(configDir, pattern), dropIn); isMatch { // a bad pattern matches nothing
				files = slices.Compact(slices.Sorted(slices.Values(append(files, dropIn))))
			}
			for _, file := range files {
				if file != dropIn {
					fmt.Fprintf(&main, "Include \"%s\"\n", file)
				} else if !isIncluded {
					main.WriteString(text + "\n")
					isIncluded = true
				}
			}
		}
	}
	return &Server{host: s.host, root: s.root, lines: s.lines, candidate: []byte(main.String()), answers: map[string]settingsOrError{}}, isIncluded
}
