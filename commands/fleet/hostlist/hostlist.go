// Package hostlist loads the scrolls of one host together, for a run here or with --on (docs/design/lists.md).
//
// A List refuses the conflicts between the scrolls, gives each scroll the outlines of the others, and finds the scrolls that
// have left the host's list (leavers.go).
package hostlist

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golem/internal/hcltext"
	"golem/plan"
	"golem/scrolls"
)

// Options describe one host's part in a command.
type Options struct {
	Inventory *scrolls.Inventory
	Member    *scrolls.Member
	// Selected has the paths of the scrolls that the command applies.
	Selected []string
	// IsByName is true for --name, --target and --exclude, and IsByPath if the command line has the scroll's path.
	IsByName, IsByPath bool
	IsUnattended       bool
	// Offline loads a scroll without the host. It is the second try for a scroll that needs an earlier one, or a key.
	Offline scrolls.Options
	// Place and InRepo are the values for scrolls.Listing.Inventory and scrolls.Listing.InRepo.
	Place, InRepo string
	// HasCommit reports whether the inventory's git clone has a commit in its history.
	HasCommit func(commit string) bool
}

// A List has the scrolls of one host.
type List struct {
	Options
	listed []*entry
	others []*entry // the unlisted scrolls that this inventory has given to the host, in the order of their undo
	stray  []Stray

	isLoaded bool
	loadedAt time.Time // when the loads of the unused scrolls began, or zero
	conflict error
	unread   string // the path of the first scroll in the run that does not load
}

// An entry is one scroll of a List.
type entry struct {
	path    string
	outline *scrolls.Outline
	listing *scrolls.Listing // of an unlisted scroll

	unused *scrolls.Scroll // the result of the first load, until somebody has asked for it, or the host has changed
	inputs []string        // the files that the first load has read
}

// New returns the List of a host.
func New(o Options) *List {
	l := &List{Options: o}
	for _, path := range o.Member.AllScrolls() {
		l.listed = append(l.listed, &entry{path: path})
	}
	return l
}

// Has reports whether the host's list has the scroll at path.
func Has(m *scrolls.Member, path string) bool {
	return slices.ContainsFunc(m.AllScrolls(), func(listed string) bool { return scrolls.IsSameFile(listed, path) })
}

// A ConflictError has the declarations of a host's scrolls that cannot all hold.
type ConflictError struct{ *scrolls.Diagnostics }

func (e ConflictError) Unwrap() error { return e.Diagnostics }

// Load loads one of the listed scrolls, with its scrolls.List.
func (l *List) Load(path string, o scrolls.Options) (*scrolls.Scroll, error) {
	at := slices.IndexFunc(l.listed, func(e *entry) bool { return scrolls.IsSameFile(e.path, path) })
	if at < 0 || (len(l.Member.ListedScrolls) == 0 && len(l.others) == 0) {
		return scrolls.Load(path, o)
	}
	own := l.listed[at]
	if !l.isLoaded {
		own.path = path // messages name the scroll as the user did
	}
	if err := l.loadAll(o); err != nil {
		return nil, err
	}
	s, err := own.take(path, o)
	if err != nil {
		return nil, err
	}
	if l.conflict != nil {
		return nil, l.conflict
	}
	own.outline = plan.OutlineOf(s)
	own.outline.IsInRun, s.List = true, l.outlines()
	if !l.IsByPath {
		s.List.Listing = &scrolls.Listing{
			Inventory: l.Place, InRepo: l.InRepo, Entry: l.Member.Name, Position: at, DrainGroups: l.Member.Rollout.DrainGroups, BareGroups: l.Member.BareGroups,
		}
	}
	return s, nil
}

// take returns the scroll of the first load, or else loads it again.
func (e *entry) take(path string, o scrolls.Options) (*scrolls.Scroll, error) {
	s := e.unused
	if e.unused = nil; s == nil {
		return scrolls.Load(path, o)
	}
	for _, input := range e.inputs {
		if o.Note != nil {
			o.Note(input)
		}
	}
	return s, nil
}

// LoadLeaver returns the scroll that undoes one which has left the list. It declares nothing.
func (l *List) LoadLeaver(name string, o scrolls.Options) (*scrolls.Scroll, error) {
	if err := cmp.Or(l.loadAll(o), l.conflict); err != nil {
		return nil, err
	}
	s, err := scrolls.LoadText("name = "+hcltext.Quote(name), scrolls.Options{
		Kinds: o.Kinds, Facts: o.Facts, HostPolicy: o.HostPolicy, HostDisk: o.HostDisk, Interrupt: o.Interrupt,
	})
	if err != nil {
		return nil, err
	}
	if s.Source, err = scrolls.Abs(filepath.Dir(l.Inventory.Path)); err != nil {
		return nil, err
	}
	listing := *l.others[slices.IndexFunc(l.others, func(e *entry) bool { return e.outline.Name == name })].listing
	listing.HasLeft = true
	s.Dir, s.Entry, s.List = s.Source, l.Member.Name, l.outlines()
	s.List.Listing = &listing
	return s, nil
}

// Unread returns the path of the first scroll in the run that loads neither with the host nor without, or "". l may be nil.
func (l *List) Unread() string {
	if l == nil {
		return ""
	}
	return l.unread
}

// NoteChange tells the List that a run may have changed the host, so that each scroll must be loaded anew. l may be nil.
func (l *List) NoteChange() {
	if l == nil {
		return
	}
	for _, e := range l.listed {
		e.unused, e.inputs = nil, nil
	}
	l.loadedAt = time.Time{}
}

// LoadedAt returns the time from which a scroll of a later Load may be. It is zero if Load reads the scroll anew. l may be nil.
func (l *List) LoadedAt() time.Time {
	if l == nil {
		return time.Time{}
	}
	return l.loadedAt
}

func (l *List) outlines() *scrolls.List {
	list := &scrolls.List{}
	for _, e := range slices.Concat(l.others, l.listed) {
		list.Scrolls = append(list.Scrolls, e.outline)
	}
	return list
}

// loadAll loads each listed scroll once, and compares them. It fails only for an interrupt: Load reports a scroll's own mistakes.
func (l *List) loadAll(o scrolls.Options) error {
	if l.isLoaded {
		return nil
	}
	l.loadedAt = time.Now()
	var loaded []*scrolls.Scroll
	isInRun := map[*scrolls.Scroll]bool{}
	for _, e := range l.listed {
		isSelected := slices.ContainsFunc(l.Selected, func(path string) bool { return scrolls.IsSameFile(path, e.path) })
		s, err := e.load(o, l.Offline, isSelected)
		if errors.Is(err, context.Canceled) {
			return err
		}
		if s != nil {
			loaded, isInRun[s] = append(loaded, s), isSelected
		}
		if e.outline.IsInRun = isSelected; isSelected && err != nil {
			l.unread = cmp.Or(l.unread, e.path)
		}
	}
	if found := scrolls.Conflicts(o.Kinds, loaded, func(s *scrolls.Scroll) bool { return isInRun[s] }); found != nil {
		l.conflict = ConflictError{found}
	}
	l.isLoaded = true
	return nil
}

// load sets the entry's outline, and returns the scroll if it loads with or without the host.
func (e *entry) load(o, offline scrolls.Options, isSelected bool) (*scrolls.Scroll, error) {
	var mu sync.Mutex
	o.Note = func(path string) {
		mu.Lock()
		defer mu.Unlock()
		e.inputs = append(e.inputs, path)
	}
	if offline.Name, offline.LeftOut = "", nil; !isSelected {
		o.Name, o.LeftOut = "", nil
	}
	s, err := scrolls.Load(e.path, o)
	lacksData := err == nil && slices.ContainsFunc(s.Data, func(d *scrolls.Datum) bool { return d.Why != "" })
	if err == nil && isSelected && !lacksData {
		e.unused = s
	} else if err != nil && !errors.Is(err, context.Canceled) {
		s, err = scrolls.Load(e.path, offline)
	}
	if err != nil {
		name, _ := scrolls.ReadName(e.path, offline) // the path stands in for a name that the mistake hides
		e.outline = &scrolls.Outline{Name: cmp.Or(name, e.path), IsUnread: true}
		return nil, err
	}
	e.outline = plan.OutlineOf(s)
	return s, nil
}
