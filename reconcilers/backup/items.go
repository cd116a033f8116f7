package backup

import (
	"context"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/compose"
)

// listTimeout limits an item's commands that only print a list, so that a daemon that hangs fails the night's backup.
const listTimeout = time.Hour

// An item is a named piece of data. The README of the module restic describes the lines of its file.
type item struct {
	name     string
	lines    map[string][]string // by their first word; nil if the item has no file
	database *hostDatabase       // set if the item has the name of one of the host's databases
	units    unitManager         // set if the item has a file
}

// items maps names to items.
type items map[string]*item

func readItems(d *dirs) (items, error) {
	dir, err := readFolder(d.items)
	if err != nil {
		return nil, err
	}
	all := items{}
	for name, text := range dir.files {
		all[name] = parseItem(name, text)
	}
	return all, nil
}

func parseItem(name, text string) *item {
	it := &item{name: name, lines: map[string][]string{}}
	for _, line := range linesOf(strings.TrimPrefix(text, "\ufeff")) {
		word, value, _ := strings.Cut(strings.TrimSuffix(line, "\r"), " ")
		if strings.TrimSpace(value) != "" {
			it.lines[word] = append(it.lines[word], value)
		}
	}
	return it
}

func (all items) sorted() []*item {
	return slices.SortedFunc(maps.Values(all), func(a, b *item) int { return strings.Compare(a.name, b.name) })
}

// values returns the values of all items' lines with a word.
func (all items) values(word string) (values []string) {
	for _, it := range all.sorted() {
		values = append(values, it.lines[word]...)
	}
	return values
}

func (it *item) has(word string) bool       { return len(it.lines[word]) > 0 }
func (it *item) command(word string) string { return strings.Join(it.lines[word], "\n") }
func (it *item) hasNumericOwners() bool     { return it.command("owners") == "numeric" }
func (it *item) canLoad() bool              { return it.database != nil || it.has("load") }

// commandOf returns the command for an item's line. Such a line is a user's text for bash. A file becomes its last argument.
func (it *item) commandOf(word string, file ...string) host.Command {
	line := it.command(word) + strings.Repeat(` "$1"`, len(file))
	return host.Command{
		Argv: append([]string{"bash", "-eo", "pipefail", "-c", line, it.name}, file...),
		Env:  []string{"LC_ALL=C.UTF-8"}, Timeout: commandTimeout,
	}
}

// ask returns the lines that an item's command prints; none if the item lacks that command.
func (it *item) ask(ctx context.Context, h *host.Host, word string) ([]string, error) {
	if !it.has(word) {
		return nil, nil
	}
	c := it.commandOf(word)
	c.Timeout = listTimeout
	out, err := h.Do(ctx, c)
	return linesOf(string(out.Stdout)), err
}

// call runs an item's command, if the item has it.
func (it *item) call(ctx context.Context, h *host.Host, word string, out io.Writer, file ...string) error {
	if !it.has(word) {
		return nil
	}
	c := it.commandOf(word, file...)
	c.Sink, c.ClipOutput, c.Awaited, c.Changes = out, true, true, len(file) > 0
	_, err := h.Do(ctx, c)
	return err
}

// allPaths returns an item's paths, which include the directories of its project's anonymous volumes. After an error, it
// still returns the paths that it knows.
func (it *item) allPaths(ctx context.Context, h *host.Host) (paths []string, volumes []compose.AnonymousVolume, err error) {
	listed, err := it.ask(ctx, h, "list-paths")
	if err == nil && it.project() != "" {
		volumes, err = it.units.AnonymousVolumesOf(ctx, it.project())
	}
	paths = slices.Concat(it.lines["path"], listed)
	for _, v := range volumes {
		if !slices.Contains(paths, v.Dir) { // two services may share a volume
			paths = append(paths, v.Dir)
		}
	}
	return paths, volumes, err
}

func (it *item) countTables(ctx context.Context, h *host.Host) (int, error) {
	if db := it.database; db != nil {
		return db.server.Tables(ctx, db.name)
	}
	tables, err := it.ask(ctx, h, "list-tables")
	return len(tables), err
}
