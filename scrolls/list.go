package scrolls

import "slices"

// A List describes all scrolls of one host to the run of one of them (docs/design/lists.md).
type List struct {
	// Scrolls has each scroll in the order of the run, including the one that the List belongs to.
	Scrolls []*Outline `json:"Scrolls"`
	// Listing is nil unless the inventory's list has chosen this scroll for the run.
	Listing *Listing `json:"Listing,omitempty"`
}

// An Outline has as much of a scroll as the host's other scrolls need to know. It has no value of any argument.
type Outline struct {
	Name      string `json:"Name"`
	IsInRun   bool   `json:"IsInRun,omitempty"`   // false for a scroll that --name or a path leaves out
	IsLeaving bool   `json:"IsLeaving,omitempty"` // the list no longer has the scroll
	IsUnread  bool   `json:"IsUnread,omitempty"`  // the scroll has a mistake, so its glyphs are unknown
	IsEmptied bool   `json:"IsEmptied,omitempty"` // the scroll's source has no glyph block
	// MaxRemoves is nil unless the scroll's policy sets max_removes.
	MaxRemoves *int            `json:"MaxRemoves,omitempty"`
	Glyphs     []OutlinedGlyph `json:"Glyphs"`
}

// An OutlinedGlyph is one declaration of an Outline.
type OutlinedGlyph struct {
	Key        Key               `json:"Key"`
	Leaf       string            `json:"Leaf"`
	CID        ContentID         `json:"CID"`                  // "" if the glyph needs data that could not be read
	FormerKeys []Key             `json:"FormerKeys,omitempty"` // including Glyph.MovedFrom
	Triggers   []OutlinedTrigger `json:"Triggers,omitempty"`
}

// An OutlinedTrigger is an argument like restart_on.
type OutlinedTrigger struct {
	Action string   `json:"Action"`
	On     []string `json:"On"`
}

// A Listing is the journal's record that an inventory's list has given a scroll to the host.
type Listing struct {
	Inventory string `json:"inventory"`          // MACHINE:PATH
	InRepo    string `json:"in_repo,omitempty"`  // the inventory's path in its git repository
	Entry     string `json:"entry"`              // the host's name in the inventory
	Position  int    `json:"position"`           // the scroll's index in the list
	HasLeft   bool   `json:"has_left,omitempty"` // a run has undone the scroll, because the list no longer had it
	// DrainGroups has the host's groups that had a command "before".
	DrainGroups []string `json:"drain_groups,omitempty"`
	// BareGroups has the host's groups that had no block in the inventory. A new one may be a misspelling.
	BareGroups []string `json:"bare_groups,omitempty"`
}

// Find returns the outline of the named scroll, or nil. l may be nil.
func (l *List) Find(name string) *Outline {
	if at := l.index(name); at >= 0 {
		return l.Scrolls[at]
	}
	return nil
}

func (l *List) index(name string) int {
	if l == nil {
		return -1
	}
	return slices.IndexFunc(l.Scrolls, func(o *Outline) bool { return o.Name == name })
}

// Around returns the scrolls that the run takes before and after the named one. l may be nil.
func (l *List) Around(name string) (earlier, later []*Outline) {
	at := l.index(name)
	for i := 0; at >= 0 && i < len(l.Scrolls); i++ {
		if o := l.Scrolls[i]; o.IsInRun && i < at {
			earlier = append(earlier, o)
		} else if o.IsInRun && i > at {
			later = append(later, o)
		}
	}
	return earlier, later
}

// Others returns all scrolls but the named one. l may be nil.
func (l *List) Others(name string) []*Outline {
	if l == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(l.Scrolls), func(o *Outline) bool { return o.Name == name })
}

// IsLeaving reports whether the scroll stands for one that its host's list no longer has. s may be nil.
func (s *Scroll) IsLeaving() bool {
	return s != nil && s.List.Find(s.Name) != nil && s.List.Find(s.Name).IsLeaving
}
