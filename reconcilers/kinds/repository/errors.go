package repository

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/scrolls"
)

// A conflictError means that other source files list the same archive with different options. apt then rejects all sources.
type conflictError struct {
	files  []string
	option string
}

func (e *conflictError) Error() string {
	return fmt.Sprintf("%s has this archive with another %s, so apt would refuse all sources", host.Quoted(phrases.AndList(e.files)), e.option)
}

// Hint returns advice for the user.
func (e *conflictError) Hint() string {
	return "remove the archive from that file, or declare the file absent above the repository"
}

// mendedBy reports whether the planned change t modifies a conflicting source file, and so may resolve the conflict.
func (e *conflictError) mendedBy(t *port.Turn) bool {
	return slices.ContainsFunc(e.files, func(file string) bool { return file == t.Resource || slices.Contains(t.Touches, file) })
}

// A keyError means that the declared key does not verify the archive.
type keyError struct{ cause, hint string }

func (e *keyError) Error() string { return e.cause }

// Hint returns advice for the user.
func (e *keyError) Hint() string { return e.hint }

// Patterns in apt's output. The message about an expired key comes from gpgv, or from sqv since apt 3.
var (
	conflict   = pattern.Of(`Conflicting values set for option (\S+) regarding source`)
	expiredKey = pattern.Of(`EXPKEYSIG|KEYEXPIRED|Expired on`)
)

// explain converts a known failure of apt into a conflictError or keyError. It returns other errors unchanged.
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
	if argumentsOf(g.Attrs).key != "" && expiredKey().MatchString(said.Message) {
		return &keyError{"the key has expired", "get the current key from the archive's owner"}
	}
	return err
}

// otherSources lists the apt source files, except the glyph's own, that mention the glyph's URL.
func otherSources(w *port.World, g *scrolls.Glyph) []string {
	files := []string{"/etc/apt/sources.list"}
	names, _ := w.Host.ReadDir(aptget.SourcesDir) // after an error, the caller falls back to apt's own message
	for _, name := range slices.Sorted(slices.Values(names)) {
		if strings.HasSuffix(name, ".list") || strings.HasSuffix(name, ".sources") {
			files = append(files, aptget.SourcesDir+"/"+name)
		}
	}
	args := argumentsOf(g.Attrs)
	_, address, _ := strings.Cut(strings.TrimSuffix(publicURL(args), "/"), ":")
	return slices.DeleteFunc(files, func(file string) bool {
		return file == sourceFile(args.name) || !strings.Contains(fields(port.ReadOrEmpty(w.Host, file)), strings.TrimPrefix(address, "//"))
	})
}
