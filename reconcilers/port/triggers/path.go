package triggers

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// IsPath reports whether a trigger's entry is a path, and not a key.
func IsPath(entry string) bool { return strings.HasPrefix(entry, "/") }

// Contains reports whether p is the path of an entry, or lies beneath that path.
func Contains(entry, p string) bool { return relate(entry, p) == within }

// A relation says where a path lies, seen from an entry.
type relation int

const (
	apart  relation = iota
	above           // a directory that may hold the entry's path
	within          // the entry's path, or a path beneath it
)

func relate(entry, p string) relation {
	entry = strings.TrimRight(entry, "/")
	switch {
	case p == entry || host.Beneath(p, entry):
		return within
	case port.IsPattern(entry):
		return relateNames(entry, p)
	case host.Beneath(entry, p):
		return above
	}
	return apart
}

// relateNames compares a pattern with a path, name by name. "**" stands for any number of directories.
func relateNames(pattern, p string) relation {
	switch {
	case pattern == "":
		return within
	case p == "":
		return above
	}
	wanted, patternRest := cutName(pattern)
	name, rest := cutName(p)
	if wanted == "**" && patternRest != "" {
		return max(relateNames(patternRest, p), relateNames(pattern, rest))
	}
	if matches, _ := path.Match(wanted, name); !matches { // Check refuses a bad pattern
		return apart
	}
	return relateNames(patternRest, rest)
}

// cutName splits "/a/b/c" into "a" and "/b/c".
func cutName(p string) (name, rest string) {
	name, _, _ = strings.Cut(p[1:], "/")
	return name, p[1+len(name):]
}

// Check validates one entry of the trigger in the argument attr.
func Check(attr, entry string) []scrolls.Problem {
	refuse := func(summary, format string, args ...any) []scrolls.Problem {
		return []scrolls.Problem{{Attr: attr, Summary: summary, Detail: fmt.Sprintf(format, args...)}}
	}
	kind, identity, _ := strings.Cut(entry, ":")
	names := strings.Split(strings.TrimRight(entry, "/"), "/")
	switch {
	case !IsPath(entry) && strings.Contains(kind, "/"):
		return refuse("Path is not absolute", "%q does not begin with a slash. Write the whole path on the host, like \"/etc/nginx\".", entry)
	case !IsPath(entry) && (kind == "" || identity == ""):
		return refuse("Not a key or a path", "Write a whole path like \"/etc/nginx\", or a key like \"command:build\"; %q is neither.", entry)
	case !IsPath(entry):
		return port.CheckTrigger(attr, entry)
	case path.Clean(entry) == "/":
		return refuse("Path is the whole host", "%q would fire for every file. Name the file or directory that matters, like \"/etc/nginx\".", entry)
	case slices.ContainsFunc(names[1:], func(name string) bool { return name == "" || name == "." || name == ".." }):
		return refuse("Path is not clean", "%q has \"..\", \".\" or a double slash in it. Write %q.", entry, path.Clean(entry))
	}
	for _, name := range names {
		if _, err := path.Match(name, ""); err != nil {
			return refuse("Not a pattern", "%q has a bracket that is not closed.", entry)
		}
	}
	return nil
}
