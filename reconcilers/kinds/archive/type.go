package archive

import "golem/reconcilers/port"

// Type returns the resource type of unpacked archives.
func Type() *port.ResourceType {
	r := Reconciler{}
	return &port.ResourceType{
		Name:        port.ArchiveSort,
		Kinds:       []*port.Kind{&Kind},
		Reconciler:  r,
		Refresh:     r.Refresh,
		IsShared:    true,
		PrepareLeft: r.PrepareLeft,
		Keeps:       r.Keeps,
		Download:    download,
		Found:       port.Found{TellFound: r.TellFound},
	}
}

// The engine finds these interfaces in the values of a turn.
var (
	_ port.Sight         = Sight{}
	_ port.Fingerprinter = Sight{}
)
