package backup

import (
	"context"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/backup/pending"
	"golem/reconcilers/internal/backup/restic"
	"golem/reconcilers/internal/kinds/databases"
)

// An item is a named piece of data. The README of the module restic describes the lines of its file.
type item struct {
	name     string
	lines    map[string][]string // by their first word; nil if the item has no file
	database *database           // set if the item has the name of one of the host's databases
}

// A database is one database of a server on this host.
type database struct {
	server databases.Server
	name   string
}

// items maps names to items.
type items map[string]*item

func readItems() (items, error) {
	dir, err := readFolder(pending.ItemsDir)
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

// addDatabase makes a database an item, unless a file of its name dumps and loads in a format of its own.
// The released modules postgresql and mariadb use golem's formats.
func (all items) addDatabase(db database) {
	name := databases.ItemName(db.server.Engine, db.server.Port, db.name)
	if all[name] == nil {
		all[name] = &item{name: name}
	}
	if all[name].database != nil && db.server.Err != nil {
		return // a stopped cluster has the port of a running one
	}
	load := all[name].command("load")
	if !all[name].has("dump") || strings.HasPrefix(load, "/usr/local/sbin/golem-"+db.server.Engine+"-restore ") {
		all[name].database = &db
	}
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
func (p *program) ask(ctx context.Context, it *item, word string) ([]string, error) {
	if !it.has(word) {
		return nil, nil
	}
	out, err := p.host.Do(ctx, it.commandOf(word))
	return linesOf(string(out.Stdout)), err
}

// call runs an item's command, if the item has it.
func (p *program) call(ctx context.Context, it *item, word string, out io.Writer, file ...string) error {
	if !it.has(word) {
		return nil
	}
	c := it.commandOf(word, file...)
	c.Sink, c.ClipOutput, c.Awaited, c.Changes = out, true, true, len(file) > 0
	_, err := p.host.Do(ctx, c)
	return err
}

// pathsOf returns an item's paths. After an error, it still returns those of the lines "path".
func (p *program) pathsOf(ctx context.Context, it *item) ([]string, error) {
	listed, err := p.ask(ctx, it, "list-paths")
	return slices.Concat(it.lines["path"], listed), err
}

func (p *program) countTables(ctx context.Context, it *item) (int, error) {
	if db := it.database; db != nil {
		return db.server.Tables(ctx, db.name)
	}
	tables, err := p.ask(ctx, it, "list-tables")
	return len(tables), err
}

// The names of a restore's own directories end like this.
const (
	asideInfix    = ".before-restore-"
	scratchSuffix = ".golem-restoring"
)

// ownPatterns match the files of the backup itself, which no item includes.
func (p *program) ownPatterns() []string {
	patterns := []string{"*" + asideInfix + "[0-9]*", "*" + scratchSuffix, restic.CacheDir, copiesDir}
	if dir := p.repositoryDir(); dir != "" {
		patterns = append(patterns, restic.Literal(dir))
	}
	return patterns
}

// repositoryDir returns the repository's path without links, or "" for a remote repository.
func (p *program) repositoryDir() string {
	if resolved, _, err := p.mounts.Resolve(p.settings.directory); err == nil && p.settings.directory != "" {
		return resolved
	}
	return p.settings.directory
}

// exclusionsFor returns the patterns that leave files out of one path of an item. Each is bound to that path,
// so that it takes no files from other items.
func (p *program) exclusionsFor(it *item, declared, resolved string) (patterns []string) {
	for _, pattern := range slices.Concat(it.lines["exclude"], p.settings.exclude) {
		if !restic.IsValid(pattern) {
			continue // backup.findPaths reports it
		}
		sign := ""
		if pattern[0] == '!' {
			sign, pattern = "!", pattern[1:]
		}
		rests := []string{"**/" + strings.TrimPrefix(pattern, "**/")}
		if path.IsAbs(pattern) {
			rests = slices.Concat(restic.Below(pattern, declared), restic.Below(pattern, resolved))
		}
		for _, rest := range slices.Compact(rests) {
			patterns = append(patterns, sign+path.Join(restic.Literal(resolved), rest))
		}
	}
	return patterns
}
