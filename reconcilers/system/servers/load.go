package servers

import "strings"

// The actions that load a change.
const (
	Reload  = "reload"
	Restart = "restart"
)

// A Load says which action loads which of a server's settings, and at what cost. The zero value stands for an unknown server:
// golem does nothing unasked, and believes a written trigger.
type Load struct {
	// Unasked is the action that golem takes without a trigger, unless one of Costs applies. e2e/reloads must prove that the
	// action ends no request and no connection, refuses none, and forgets nothing that an operator has set.
	Unasked string
	Reach   Reach
	// Syntax reads the settings of one file. Each rule that names a setting needs it.
	Syntax Syntax

	// Starts has the changes that a reload does not load.
	Starts []Start
	// Reloads lists the settings that a reload loads, if the server's manual or source does not mark all the others. Any other
	// setting then needs a trigger, and golem believes a written reload_on. [Setting.Is] has the form of the list.
	Reloads string
	// AlsoReloads, if set, reports whether a reload loads a setting that Reloads lacks.
	AlsoReloads func(Setting) bool

	// Costs has the situations in which the action Unasked, or else a reload, takes something from a client.
	Costs []Cost

	// BlocksHangUp is true if the server blocks SIGHUP just while it works, so that its signal mask shows the end of a reload.
	BlocksHangUp bool
	// DiesUnderSocket is true if the server does not survive a reload while a socket unit has its port.
	DiesUnderSocket bool
}

// A Reach says how much of a server's settings its reload loads.
type Reach int

const (
	// AllSettings holds apart from the rare changes in Starts.
	AllSettings Reach = iota
	// SomeSettings means that common settings need a start. So a server that has no clients yet gets a restart.
	SomeSettings
	// SomeFiles means that golem does not know which changes a reload loads, and advises a restart.
	SomeFiles
	// NoSettings means that a reload does not read the settings.
	NoSettings
)

// A Start describes changes that only a start loads. Any of its ways to name them may be set.
type Start struct {
	What string // for the manual, like "its addresses and ports"

	Names   string // the settings; [Setting.Is] has the form of the list
	FilesOf string // the settings that name a file whose content only a start reads
	Files   string // the files that only a start reads, and that are no settings by Syntax
	// Find returns the changed settings that need a start, if their names do not tell. A setting without a File holds for each
	// changed file. After an error, the change needs a trigger.
	Find func(*Change) ([]Setting, error)

	// BreaksReload is true if a reload after such a change ends the server, or leaves it broken.
	BreaksReload bool
}

// A Cost is a situation in which loading a change takes something from a client or an operator.
type Cost struct {
	// Loss follows "A reload" or "A restart" in a sentence, like "ends every running request".
	Loss string
	// While follows "while", like "`process_control_timeout` is 0". It is "" if the cost always applies.
	While string
	// Cure follows "Once the server runs with", and names the setting that ends the cost. It may be "".
	Cure string
	// Applies reports whether the server is in that situation. It is nil if While is "". An error counts as yes.
	Applies func(*Change) (bool, error)
}

// HasUsefulReload reports whether golem has no reason to advise a restart in place of every reload.
func (l Load) HasUsefulReload() bool { return l.Reach == AllSettings || l.Reach == SomeSettings }

// FilesReadAtStart returns the globs of the files that only a start reads.
func (l Load) FilesReadAtStart() (globs []string) {
	for _, start := range l.Starts {
		globs = append(globs, strings.Fields(start.Files)...)
	}
	return globs
}

// DependsOnSettings reports whether golem must read the server's settings to know how a change is loaded.
func (l Load) DependsOnSettings() bool { return len(l.Starts)+len(l.Costs) > 0 || l.Reloads != "" }
