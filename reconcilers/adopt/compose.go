package adopt

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers"
	"golem/reconcilers/adopt/internal/edits"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Options say which scroll Compose writes.
type Options struct {
	Name, Hostname string
	// WithFiles puts long texts and secrets into files beside the scroll. Without it, the scroll is one text and has no secret.
	WithFiles bool
	Scope     *Scope // nil leaves the choice of paths to the scan
}

// Compose scans a Debian host, and returns the scroll that a person would have written for it. It leaves out what golem manages:
// applied. The caller plans the draft, and drops the glyphs that would change something.
func Compose(ctx context.Context, w *port.World, applied []state.Applied, o Options) (*Draft, error) {
	s, parts, err := scan(ctx, w, applied, *cmp.Or(o.Scope, &Scope{}))
	if err != nil {
		return nil, err
	}
	c := &composer{
		scanner: s, Options: o, leaves: map[string]*leaf{}, reached: map[string]bool{}, variables: map[string]*variable{},
		included: map[string]bool{}, stores: map[string]bool{}, dataDirs: map[string]string{}, doubtful: map[string][]string{},
		behindLinks: map[string]*leaf{},
	}
	if c.topNames, err = c.names("/"); err != nil {
		return nil, fmt.Errorf("scan the host: %w", err)
	}
	for _, part := range parts {
		for _, p := range part.Proposals {
			c.add(p)
		}
	}
	for _, step := range []func() error{
		c.addRemoved, c.addIncluded, c.findOwnUnits, c.assignLeaves, c.tidyAccounts, c.followReferences, c.replaceCompiled,
		c.addDatabases, c.addServices, c.addPackages, c.installAlike, c.noteData,
	} {
		if err := step(); err != nil {
			return nil, fmt.Errorf("scan the host: %w", err)
		}
	}
	c.noteSkipped()
	c.learnManagedSecrets(applied)
	c.spell()
	c.noteManaged(applied)
	return c.draft(), ctx.Err()
}

// A composer makes a scroll of the findings of a scan.
type composer struct {
	*scanner
	Options
	items     []*item
	leaves    map[string]*leaf
	ownUnits  []string             // units of no package
	reached   map[string]bool      // the paths that references have led to
	known     []string             // secrets, to be looked for in all texts
	variables map[string]*variable // by their values

	topNames []string            // the entries of the root directory
	included map[string]bool     // the paths that only --include has brought
	stores   map[string]bool     // directories of which nothing is declared, like a backup repository
	dataDirs map[string]string   // directories that are declared without their files, each with the reason
	doubtful map[string][]string // the files that may be data, by the directory of their site or application

	behindLinks map[string]*leaf // the paths that a leaf names through a link
}

// An item is one glyph of the scroll. Until spell has run, a file is one item, whatever it becomes.
type item struct {
	leaf  *leaf // nil as long as no program has claimed it
	kind  *port.Kind
	label string
	attrs scrolls.Attrs
	why   string
	// expressions are arguments in HCL, like var.password. They replace those in attrs.
	expressions map[string]string

	content  *content // of a file
	origin   *content // the file that an item was spelled from
	compiles string   // the source file of a command
	watch    *watch   // of a service
	beside   *File
	uses     []*variable
}

// A content is the bytes of a file, and the edits that say the same.
type content struct {
	path          string
	data, shipped []byte
	isPrivate     bool // not everybody may read it
	hasClosedMode bool // its own mode says so, whatever its directory has
	isCrontab     bool // a command installs it
	edits         []edits.Edit
	hasOwnMode    bool // its mode or owner is not its package's
}

func (it *item) is(kinds ...string) bool { return slices.Contains(kinds, it.kind.Name) }

func (it *item) key() scrolls.Key { return it.kind.KeyOf(it.attrs) }

// path returns the path that an item is about; "" for none.
func (it *item) path() string { return port.Str(it.attrs, "path") }

// name returns the value of the argument that the label stands for.
func (it *item) name() string { return port.Str(it.attrs, it.kind.LabelAttr) }

// declare adds an item.
func (c *composer) declare(kind string, attrs scrolls.Attrs, why string) *item {
	it := &item{kind: reconcilers.KindOf(kind), attrs: attrs, why: why, expressions: map[string]string{}}
	if it.label = it.name(); it.label == "" {
		it.label = path.Base(it.path())
	}
	c.items = append(c.items, it)
	return it
}

// find returns the item of a kind with a name; nil for none.
func (c *composer) find(kind, name string) *item {
	if at := slices.IndexFunc(c.items, func(it *item) bool { return it.is(kind) && it.name() == name }); at >= 0 {
		return c.items[at]
	}
	return nil
}

// add declares a thing as it is, or notes why it cannot. It returns nil then, and for a thing that golem manages.
func (c *composer) add(p Proposal) *item {
	if c.managed.hasWhole(p.Kind, p.ID) || (path.IsAbs(p.ID) && c.skips(p.ID)) {
		return nil
	}
	if !isWritable(p.ID) {
		c.note("%s (%s): its name cannot be written in a scroll", host.Quoted(p.ID), p.Why)
		return nil
	}
	if p.Kind == "file" {
		return c.addFile(p.ID, p.Why)
	}
	adopted, err := Adopt(c.ctx, c.w, p.Kind, p.ID)
	if err != nil {
		c.note("%v", err)
		return nil
	}
	if p.Kind == "directory" && c.owner(p.ID) == "" {
		withoutRoot(adopted.Attrs)
		n, err := c.w.Host.Observe(c.w.Dirs, p.ID, 0)
		if err != nil {
			c.note("%v", err)
		}
		c.noteAttributes(p.ID, n)
	}
	return c.declare(p.Kind, adopted.Attrs, p.Why)
}

// isWritable reports whether a scroll can hold a text. HCL has no escape for a sign before an escaped one.
func isWritable(text string) bool {
	return scrolls.Spellable(text) && !strings.Contains(text, "$${") && !strings.Contains(text, "%%{")
}

// withoutRoot removes the owner and group that a new path gets anyway.
func withoutRoot(a scrolls.Attrs) {
	if a["owner"] == "root" && a["group"] == "root" {
		delete(a, "owner")
		delete(a, "group")
	}
}

// noteManaged names the glyphs that golem manages already.
func (c *composer) noteManaged(applied []state.Applied) {
	const most = 20
	keys := map[string][]string{}
	for _, a := range applied {
		name := string(a.Key)
		if a.Glyph.Kind == "line" { // its key has its text
			name = "line:" + port.Str(a.Glyph.Attrs, "path")
		}
		keys[a.Lineage] = append(keys[a.Lineage], name)
	}
	for _, name := range slices.Sorted(maps.Keys(keys)) {
		all := slices.Compact(slices.Sorted(slices.Values(keys[name])))
		if len(all) > most {
			all = append(all[:most], fmt.Sprintf("%d more (golem state list)", len(all)-most))
		}
		c.note("golem already manages these, under the name %q: %s", name, port.AndList(all))
	}
}

// noteData names the stores of data, which a scroll does not hold.
func (c *composer) noteData() error {
	const databases = "the data in the databases; a dump moves it"
	for _, store := range [][2]string{
		{"/var/lib/postgresql", databases},
		{"/var/lib/mysql", databases},
		{"/var/mail", "the mailboxes"},
		{"/var/lib/redis", "the data of redis"},
		{"/var/lib/docker/volumes", "the data in docker's volumes"},
		{"/var/lib/snapd/snaps", "the snaps"},
	} {
		if c.skips(store[0]) {
			continue
		}
		names, err := c.firstNames(store[0])
		if err != nil {
			return err
		}
		if len(names) > 0 {
			c.note("%s: %s", store[0], store[1])
		}
	}
	return nil
}
