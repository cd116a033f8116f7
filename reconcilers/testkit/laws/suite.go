// Package laws tests that a reconciler follows the contract of port.Reconciler. Each kind's test supplies random hosts
// and glyphs, and Run checks the laws: the properties on which a true plan and an exact undo depend.
//
//	func TestConformance(t *testing.T) {
//		laws.Run(t, laws.Subject{
//			Type:    Type(),
//			Samples:    map[string]func(*rapid.T) scrolls.Attrs{"hostname": sample},
//			Host:       func(b *laws.Bench) func() string { ... },
//			Drift:      func(b *laws.Bench) string { ... },
//		})
//	}
//
// For further properties, a test can create its own Bench with New. Only tests import this package.
package laws

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Subject describes the reconciler under test.
type Subject struct {
	Type *port.ResourceType
	// Form, if set, is the only kind to test. Use it if the reconciler handles just a variant of another reconciler's
	// kind, like a service with the user argument.
	Form *port.Kind
	// Samples has a generator of random arguments for each kind, by the kind's name.
	Samples map[string]func(t *rapid.T) scrolls.Attrs
	// Host sets up a random host, and calls Programs if the reconciler runs any. The returned function must describe all
	// state that the reconciler can change, including that of the simulated programs.
	Host func(b *Bench) (fingerprint func() string)
	// Sweepers are other reconcilers that clean up after this one, for example by removing parent directories.
	Sweepers []*port.ResourceType
	// Applying sets World.Applying, so that changes are planned as during an apply.
	Applying bool
	// Lost lists the paths to delete when a test simulates that somebody removed the resource by hand.
	// Lose, if set, is a command to run for the same purpose.
	Lost []string
	Lose []string
	// Drift changes the resource that golem has applied, as an administrator might, so that it needs a repair. It returns a
	// text that it wrote and that must end up in a backup, or "". It may call b.Skip if the glyph allows every change.
	Drift func(b *Bench) (displaced string)
	// NoDrift says why the resource cannot drift. Set it instead of Drift.
	NoDrift string
	// ToolState are files and directories in which a fake or a tool keeps its own state. Nobody edits them by hand, and
	// golem need not save them.
	ToolState []string
	// Unrecorded lists files that a user's own script removes without a backup. Simulated manual edits avoid them.
	Unrecorded []string
	// InMemory allows the test host to be in /dev/shm. Set it only if the files need no extended attributes.
	InMemory bool
}

const repairLaw = "ARepairNeverChangesTheOriginal"

// laws are the properties that every reconciler must have, for every glyph on every host.
var laws = []struct {
	name string
	hold func(b *Bench)
}{
	{"PlanningChangesNothing", func(b *Bench) {
		was := b.Print()
		b.Capture(b.Turn(nil, false))
		b.Same("looking changed the host", was)
	}},
	{"UndoAfterEnactIsIdentity", func(b *Bench) {
		was := b.Print()
		turn := b.Turn(nil, false)
		b.Enact(turn)
		b.Store.prune(turn.Step)
		b.Undo(turn.Step)
		b.Same("undo did not restore the host", was)
	}},
	{"EnactTwiceIsOnce", func(b *Bench) {
		turn := b.Turn(nil, false)
		b.Enact(turn)
		was := b.Print()
		if again := b.Turn(turn.Step.After, false); again.Step != nil {
			b.Fatalf("a second turn finds something to do: %+v", again.Changes)
		}
		b.Same("looking again changed the host", was)
	}},
	{"CaptureCrashUndoChangesNothing", func(b *Bench) {
		was := b.Print()
		turn := b.Turn(nil, false)
		b.Capture(turn)
		b.Undo(turn.Step)
		b.Same("undo without enact changed the host", was)
	}},
	{"UndoTwiceIsOnce", func(b *Bench) {
		was := b.Print()
		turn := b.Turn(nil, false)
		b.Enact(turn)
		b.Undo(turn.Step)
		b.Undo(turn.Step)
		b.Same("a second undo changed the host", was)
	}},
	{"UndoAfterAFailureAnywhereIsIdentity", func(b *Bench) {
		was := b.Print()
		for n, died := 1, true; died; n++ {
			h := b.World.Host
			b.World.Close()
			b.newWorld(h)
			turn := b.Turn(nil, false)
			b.Capture(turn)
			died = b.enactUntil(turn, n)
			b.Undo(turn.Step)
			b.Same(fmt.Sprintf("undo of a step that failed at its change %d did not restore the host", n), was)
		}
	}},
	{"UndoCopesWithADeletedResource", func(b *Bench) {
		turn := b.Turn(nil, false)
		b.Enact(turn)
		b.lose()
		b.Undo(turn.Step)
		was := b.Print()
		b.Undo(turn.Step)
		b.Same("a second undo changed the host", was)
	}},
	{"RemovalCopesWithADeletedResource", func(b *Bench) {
		turn := b.Turn(nil, false)
		b.Enact(turn)
		after := turn.Step.After
		if rapid.Bool().Draw(b.T, "gone before the turn") {
			b.lose()
		}
		off := b.Turn(after, true)
		b.Enact(off)
		b.lose()
		b.Undo(off.Step)
		b.Enact(b.Turn(after, true))
		b.World.Forget()
		b.sweep()
	}},
	{"RemovalRestoresTheOriginal", func(b *Bench) {
		was := b.Print()
		turn := b.Turn(nil, false)
		b.Enact(turn)
		b.Store.prune(&state.Step{After: turn.Step.After, Ledger: turn.Step.Ledger}) // keep only the current state: old history may be pruned before a removal
		b.Enact(b.Turn(turn.Step.After, true))
		b.World.Forget()
		b.sweep()
		b.Same("undeclaring did not give the host back", was)
	}},
	{repairLaw, checkRepairKeepsTheOriginal},
	{"NoFileContentIsLost", checkNoBytesAreLost},
	{"WrittenPathsAreClaimed", func(b *Bench) { b.Must(checkClaims(b)) }},
	{"ChangingProgramsAreMarked", func(b *Bench) { b.Must(checkChangesAreMarked(b)) }},
	{"RootSparesTheMachine", func(b *Bench) { b.Must(checkRootSparesTheMachine(b)) }},
	{"AChrootSparesTheBuilder", func(b *Bench) { b.Must(checkChrootSparesTheBuilder(b)) }},
}

// Run checks all laws for each kind of a reconciler. In half of the cases, the glyph's path leads through a link.
func Run(t *testing.T, s Subject) {
	t.Cleanup(steady.Cases(6, 10)) // the number of random cases for each property
	kinds := s.Type.Kinds
	if s.Form != nil {
		kinds = []*port.Kind{s.Form}
	}
	if len(kinds) == 0 {
		t.Fatalf("the reconciler of %s has no kinds", s.Type.Name)
	}
	for _, kind := range kinds {
		t.Run(kind.Name, func(t *testing.T) {
			if s.Samples[kind.Name] == nil {
				t.Fatalf("the kind %q has no sample", kind.Name)
			}
			if s.Drift == nil && s.NoDrift == "" {
				t.Fatalf("the kind %q has no Drift", kind.Name)
			}
			for _, law := range laws {
				if law.name == repairLaw && s.Drift == nil {
					t.Logf("%s does not apply: %s", law.name, s.NoDrift)
					continue
				}
				t.Run(law.name, rapid.MakeCheck(func(t *rapid.T) {
					b := New(t, s, kind)
					defer b.Close()
					b.mayDeclareBelowLink()
					law.hold(b)
				}))
			}
		})
	}
}
