package repository

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golem/reconcilers/kinds/apt"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/scrolls"
)

// apt names a list after its URL without scheme and login, with "_" for "/". Releases of apt differ in which characters they
// escape, and how often. So golem compares names with all escapes decoded.

// decoded returns a text with every level of percent escapes decoded, and without the brackets of an IPv6 address.
func decoded(text string) string {
	for {
		plain, err := url.PathUnescape(text)
		if err != nil || plain == text {
			return strings.NewReplacer("[", "", "]", "").Replace(text)
		}
		text = plain
	}
}

// location converts the file name of an apt list to its URL, without scheme and login.
func location(list string) string { return decoded(strings.ReplaceAll(list, "_", "/")) }

// listNames returns a pattern for the URLs of a repository's package lists, without scheme and login, like
// "example.org/debian/dists/bookworm/InRelease".
func listNames(args arguments) *regexp.Regexp {
	_, base, _ := strings.Cut(publicURL(args), ":")
	base = strings.TrimSuffix(strings.TrimPrefix(base, "//"), "/") + "/"
	var all []string
	for _, suite := range args.suites {
		dir, rest := base+"dists/"+suite+"/", ".+"
		if strings.HasSuffix(suite, "/") { // a flat archive's subdirectories may be other archives
			dir, rest = base+strings.TrimPrefix(suite, "/"), "[^/]+"
		}
		quoted := regexp.QuoteMeta(strings.ToValidUTF8(decoded(dir), "\uFFFD"))
		all = append(all, strings.ReplaceAll(quoted, regexp.QuoteMeta("$(ARCH)"), "[a-z0-9-]+")+rest)
	}
	return regexp.MustCompile("^(" + strings.Join(all, "|") + ")$")
}

// listsOf returns the file names of apt's lists for the archives of glyphs, sorted. It skips nil glyphs.
func listsOf(w *port.World, glyphs ...*scrolls.Glyph) []string {
	names, err := w.Host.ReadDir(aptget.ListsDir)
	if err != nil {
		return nil
	}
	var patterns []*regexp.Regexp
	for _, g := range glyphs {
		if g != nil {
			patterns = append(patterns, listNames(argumentsOf(g.Attrs)))
		}
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		return !slices.ContainsFunc(patterns, func(p *regexp.Regexp) bool { return p.MatchString(location(name)) })
	})
	slices.Sort(names)
	return names
}

// isNeeded reports whether a file in apt's lists directory must stay: it is one of the given package lists, a
// compressed copy of one, or their Release file.
func isNeeded(name string, needed []string) bool {
	for _, index := range []string{"InRelease", "Release", "Release.gpg"} {
		if dir, ok := strings.CutSuffix(name, "_"+index); ok {
			return slices.ContainsFunc(needed, func(list string) bool { return strings.HasPrefix(list, dir+"_") })
		}
	}
	return slices.ContainsFunc(needed, func(list string) bool { return name == list || strings.HasPrefix(name, list+".") })
}

// updateLists makes apt fetch the archive's lists, and removes the lists that no source needs any more.
// Lists are a cache, so an unreachable server fails neither an undo nor a removal.
func updateLists(ctx context.Context, w *port.World, c single.Change[Archive]) error {
	defer apt.ForgetLists(w)
	old, next := c.Parts()
	if c.Undo {
		old, next = next, old
	}
	needed, err := apt.NeededLists(ctx, w)
	if err != nil && !c.Reverse {
		return fmt.Errorf("check apt's sources: %w", explain(w, c.Glyph, err))
	}
	var keep []string
	if c.Reverse {
		keep = c.To.Lists
	}
	if c.To.Source.There() && next != nil {
		if !c.Undo || len(listsOf(w, next)) == 0 {
			if err := apt.UpdateSource(ctx, w, c.Resource+".sources"); err != nil && !c.Undo {
				return fmt.Errorf("read the archive's lists: %w", explain(w, next, err))
			}
		}
		keep = append(listsOf(w, next), keep...)
	}
	for _, name := range listsOf(w, old, next, c.Glyph) {
		if slices.Contains(keep, name) || isNeeded(name, needed) {
			continue
		}
		if err := w.Host.MayChange("unlink", aptget.ListsDir+"/"+name); err != nil {
			return err
		}
		if err := os.Remove(filepath.Join(w.Host.Root, aptget.ListsDir, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("remove apt's lists of the archive: %w", err)
		}
	}
	return nil
}
