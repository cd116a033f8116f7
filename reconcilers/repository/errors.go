package repository

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/packages"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/scrolls/pattern"
)

// A conflictError says that other files have the archive with other options. apt then refuses all of the host's sources.
type conflictError struct {
	files  []string
	option string
}

func (e *conflictError) Error() string {
	return fmt.Sprintf("%s has this archive with another %s, so apt would refuse all sources", host.Quoted(port.AndList(e.files)), e.option)
}

// Hint returns the way out.
func (e *conflictError) Hint() string {
	return "remove the archive from that file, or declare the file absent above the repository"
}

// mendedBy reports whether a turn changes one of the files.
func (e *conflictError) mendedBy(t *port.Turn) bool {
	return slices.ContainsFunc(e.files, func(file string) bool { return file == t.Resource || slices.Contains(t.Touches, file) })
}

// A keyError says that the declared key does not verify the archive.
type keyError struct{ cause, hint string }

func (e *keyError) Error() string { return e.cause }

// Hint returns the way out.
func (e *keyError) Hint() string { return e.hint }

// apt prints the cause of "is not signed" in a warning: gpgv's words, or sqv's since apt 3.
var (
	conflict   = pattern.Of(`Conflicting values set for option (\S+) regarding source`)
	expiredKey = pattern.Of(`EXPKEYSIG|KEYEXPIRED|Expired on`)
)

// explain returns the cause of a refusal of apt in golem's words, or err itself.
func explain(w *port.World, g *scrolls.Glyph, err error) error {
	said, ok := errors.AsType[*host.CommandError](err)
	if !ok {
		return err
	}
	if m := conflict().FindStringSubmatch(said.Message); m != nil {
		if files := otherSources(w, g); len(files) > 0 {
			return &conflictError{files, m[1]}
		}
	}
	if port.Str(g.Attrs, "key") != "" && expiredKey().MatchString(said.Message) {
		return &keyError{"the key has expired", "get the current key from the archive's owner"}
	}
	return err
}

// otherSources lists the files of sources, other than the glyph's own, that name its URL.
func otherSources(w *port.World, g *scrolls.Glyph) []string {
	files := []string{"/etc/apt/sources.list"}
	names, _ := w.Host.ReadDir(packages.SourcesDir) // without it, apt's own words stand
	for _, name := range slices.Sorted(slices.Values(names)) {
		if strings.HasSuffix(name, ".list") || strings.HasSuffix(name, ".sources") {
			files = append(files, packages.SourcesDir+"/"+name)
		}
	}
	_, address, _ := strings.Cut(strings.TrimSuffix(publicURL(g.Attrs), "/"), ":")
	return slices.DeleteFunc(files, func(file string) bool {
		return file == sourceFile(port.Str(g.Attrs, "name")) || !strings.Contains(fields(port.ReadSmall(w.Host, file)), strings.TrimPrefix(address, "//"))
	})
}
