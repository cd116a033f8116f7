package adopt

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/adopt/edits"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Options configure the scroll that Compose writes.
type Options struct {
	Name, Hostname string
	// WithFiles puts long texts and secrets into files beside the scroll. Otherwise the scroll is one file, and omits secrets.
	WithFiles bool
	Scope     *Scope // the paths of --include and --exclude; nil if there are none
}

// Compose scans a Debian host, and generates a scroll that reproduces it. It omits the resources of scrolls that are
// already applied. The caller should plan the result, and drop any glyph that would change the host.
func Compose(ctx context.Context, w *port.World, applied []state.Applied, o Options) (*Draft, error) {
	s, parts, err := scan(ctx, w, applied, *cmp.Or(o.Scope, &Scope{}))
	if err != nil {
		return nil, err
	}
	c := &drafter{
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
		c.addProjectFiles, c.addRemoved, c.addIncluded, c.findOwnUnits, c.assignLeaves, c.tidyAccounts, c.followReferences, c.replaceCompiled,
		c.addDatabases, c.addServices, c.addPackages, c.reproduceInstallation, c.remarkOnData,
	} {
		if err := step(); err != nil {
			return nil, fmt.Errorf("scan the host: %w", err)
		}
	}
	c.remarkOnSkipped()
	c.learnManagedSecrets(applied)
	c.renderContents()
	c.remarkOnManaged(applied)
	return c.draft(), ctx.Err()
}

// A drafter builds a draft scroll from the results of a scan.
type drafter struct {
	*scanner
	Options
	items     []*item
	leaves    map[string]*leaf
	ownUnits  []string             // the units that belong to no package
	reached   map[string]bool      // the paths already visited because a declared file mentions them
	known     []string             // the secrets found so far; every text is searched for them
	variables map[string]*variable // keyed by the secret value

	topNames []string            // the entries of the root directory
	included map[string]bool     // the paths that are declared only because of --include
	stores   map[string]bool     // directories that are left out entirely, like a backup repository
	dataDirs map[string]string   // directories that are declared without their files, each with the reason
	doubtful map[string][]string // files that a program may have written, by site or application directory

	behindLinks map[string]*leaf // for each path mentioned via a symlink, the scroll section that mentions it
}

// An item is one glyph of the generated scroll. A changed file starts as one item, which renderContents may replace with
// one item for each changed line or setting.
type item struct {
	leaf  *leaf // the section of the scroll that holds the item; nil until one is chosen
	kind  *port.Kind
	label string
	attrs scrolls.Attrs
	why   string
	// expressions are arguments in HCL, like var.password. They replace those in attrs.
	expressions map[string]string

	content  *content // set only for a file
	origin   *content // the file that renderContents derived this item from
	compiles string   // for a command like postmap, the text file that it compiles
	watch    *watch   // the changes that reload or restart a service; nil for other kinds
	beside   *File
	uses     []*variable
}

// A content holds a file's current bytes, the bytes that its package shipped, and the edits that explain the difference.
type content struct {
	path          string
	data, shipped []byte
	isPrivate     bool // the file's mode or a parent directory keeps other users from reading it
	hasClosedMode bool // the file's own mode is not world-readable
	isCrontab     bool // the file must be installed with crontab(1)
	edits         []edits.Edit
	hasOwnMode    bool // the mode or owner differs from the package's
}

func (it *item) is(kinds ...string) bool { return slices.Contains(kinds, it.kind.Name) }

func (it *item) key() scrolls.Key { return it.kind.KeyOf(it.attrs) }

// path returns the item's path argument, or "" if it has none.
func (it *item) path() string { return pathOf(it.attrs) }

// name returns the value of the kind's label attribute, like a package's or a user's name.
func (it *item) name() string { return port.Str(it.attrs, it.kind.LabelAttr) }

// declare adds a glyph to the generated scroll. The given reason becomes the comment above it.
func (c *drafter) declare(kind string, attrs scrolls.Attrs, why string) *item {
	it := &item{kind: port.KindOf(kind), attrs: attrs, why: why, expressions: map[string]string{}}
	if it.label = it.name(); it.label == "" {
		it.label = path.Base(it.path())
	}
	c.items = append(c.items, it)
	return it
}

// find returns the item with the given kind and name, or nil.
func (c *drafter) find(kind, name string) *item {
	if at := slices.IndexFunc(c.items, func(it *item) bool { return it.is(kind) && it.name() == name }); at >= 0 {
		return c.items[at]
	}
	return nil
}

// add declares a resource that the scan found, in its current state. It returns nil if golem already manages the resource,
// or if its path is excluded. If the resource cannot be declared, it adds a remark for the user and also returns nil.
func (c *drafter) add(p Proposal) *item {
	if c.managed.hasWhole(p.Kind, p.ID) || (path.IsAbs(p.ID) && c.skips(p.ID)) {
		return nil
	}
	if !isWritable(p.ID) {
		c.remark("%s (%s): its name cannot be written in a scroll", host.Quoted(p.ID), p.Why)
		return nil
	}
	if p.Kind == "file" {
		return c.addFile(p.ID, p.Why)
	}
	adopted, err := Adopt(c.ctx, c.w, p.Kind, p.ID)
	if err != nil {
		c.remark("%v", err)
		return nil
	}
	if p.Kind == "directory" && c.owner(p.ID) == "" {
		withoutRoot(adopted.Attrs)
		n, err := c.w.Host.Observe(c.w.Dirs, p.ID, 0)
		if err != nil {
			c.remark("%v", err)
		}
		c.remarkOnAttributes(p.ID, n)
	}
	return c.declare(p.Kind, adopted.Attrs, p.Why)
}

// isWritable reports whether a string can be written in a scroll. HCL cannot escape a literal "$${" or "%%{".
func isWritable(text string) bool {
	return scrolls.Spellable(text) && !strings.Contains(text, "$${") && !strings.Contains(text, "%%{")
}

// withoutRoot deletes the attributes owner and group if both are root, the default for a new path.
func withoutRoot(a scrolls.Attrs) {
	if args := argumentsOf(a); args.owner == "root" && args.group == "root" {
		delete(a, "owner")
		delete(a, "group")
	}
}

// remarkOnManaged adds a remark for each applied scroll, listing the glyphs that golem already manages.
func (c *drafter) remarkOnManaged(applied []state.Applied) {
	const most = 20
	keys := map[string][]string{}
	for _, a := range applied {
		name := string(a.Key)
		if a.Glyph.Kind == "line" { // the key of a line glyph contains the line's text, which may be secret
			name = "line:" + pathOf(a.Glyph.Attrs)
		}
		keys[a.Lineage] = append(keys[a.Lineage], name)
	}
	for _, name := range slices.Sorted(maps.Keys(keys)) {
		all := slices.Compact(slices.Sorted(slices.Values(keys[name])))
		if len(all) > most {
			all = append(all[:most], fmt.Sprintf("%d more (golem state list)", len(all)-most))
		}
		c.remark("golem already manages these, under the name %q: %s", name, phrases.AndList(all))
	}
}

// remarkOnData warns about each well-known directory of application data, like a database's files, that is not empty.
// The generated scroll does not reproduce those files.
func (c *drafter) remarkOnData() error {
	const databases = "the data in the databases; a dump moves it"
	for _, store := range [][2]string{
		{"/var/lib/postgresql", databases},
		{"/var/lib/mysql", databases},
		{"/var/lib/mariadb", databases},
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
			c.remark("%s: %s", store[0], store[1])
		}
	}
	return nil
}
