package recursive

import (
	"encoding/json"
	"fmt"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A sample counts paths, and has the names of the first few.
type sample struct {
	count int
	names []string
	last  string
}

func (s *sample) add(path string) {
	const most = 3
	if path == s.last {
		return
	}
	s.count, s.last = s.count+1, path
	if len(s.names) < most {
		s.names = append(s.names, host.Quoted(path))
	}
}

func (s sample) String() string {
	text := strings.Join(s.names, ", ")
	if more := s.count - len(s.names); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// A tally holds the statistics of a directory walk, for the plan.
type tally struct {
	paths, links int
	changed      sample
	// The paths that golem skips, by reason.
	mounts, devices, elsewhere, tooDeep, changedSince sample
	yielded                                           sample
	// losePrivileges counts files whose setuid or setgid bits or capabilities are cleared. forfeit counts files that lost
	// them earlier and cannot get them back.
	losePrivileges, forfeit sample
	// awaits is true if earlier glyphs of the run may add paths.
	awaits bool
	// awaitsCheckout is set if git works in the directory first, and may give its paths the owner itself.
	awaitsCheckout bool
	keepsNoModes   bool
}

func (t *tally) count(name string, typ fileType, want meta, yields attrSet) {
	t.paths++
	if typ == symlink {
		t.links++
	}
	for a := range attrCount {
		if want[a] != host.Any && yields.has(a) {
			t.yielded.add(name)
		}
	}
}

// view returns the counts for the plan's JSON.
func (t *tally) view() map[string]any {
	return map[string]any{"paths": t.paths, "paths_changed": t.changed.count}
}

func (k *work) describeDeclared(g *scrolls.Glyph) port.Change {
	if !isRecursive(g) {
		c := port.Change{Effect: port.EffectWrite, Verb: "change", Reason: "waits for a leaf with recursive = true", After: k.tally.view()}
		if k.tally.changed.count > 0 {
			c.Reason = k.describeUndo().Reason
		}
		return c
	}
	var sets []string
	for _, name := range []string{"owner", "group", "mode", "file_mode"} {
		if value := port.Str(g.Attrs, name); value != "" {
			sets = append(sets, name+" "+port.ArgText(g, name, host.Quoted(value)))
		}
	}
	reach := phrases.Counted(k.tally.changed.count, "path") + " beneath it"
	if k.tally.paths > k.tally.changed.count {
		reach = fmt.Sprintf("%d of %s beneath it", k.tally.changed.count, phrases.Counted(k.tally.paths, "path"))
	}
	switch {
	case k.tally.awaits && k.tally.changed.count == 0:
		reach = "what earlier glyphs put beneath it"
	case k.tally.awaits:
		reach += ", and what earlier glyphs put there"
	}
	if len(sets) > 0 {
		reach += ": " + strings.Join(sets, ", ")
	}
	return port.Change{Effect: port.EffectWrite, Verb: "change", Reason: reach, After: k.tally.view()}
}

func (k *work) describeDrift() string {
	return fmt.Sprintf("%s not as declared: %s", phrases.Counted(k.tally.changed.count, "path"), k.tally.changed)
}

func (k *work) describeUndo() port.Change {
	c := port.Change{Effect: port.EffectRestore, Before: k.tally.view()}
	c.Reason = "the original owner and mode of " + phrases.Counted(k.tally.changed.count, "path") + " beneath it"
	if k.tally.changed.count == 0 {
		c.Effect, c.Reason = port.EffectForget, "nothing beneath it needs a change"
	}
	k.addRemarks(&c)
	return c
}

// addRemarks adds remarks to c about paths that are skipped or lose privileges.
func (k *work) addRemarks(c *port.Change) {
	t := &k.tally
	if t.awaitsCheckout {
		c.AddNote("the checkout's paths are known during the run")
	}
	if t.keepsNoModes {
		c.AddNote("its file system keeps no modes or owners")
	}
	for _, note := range []struct {
		text  string
		paths sample
	}{
		{"clears the setuid or setgid bit or the capabilities of %s", t.losePrivileges},
		{"does not restore the setuid or setgid bit or the capabilities of %s, whose content has changed", t.forfeit},
		{"leaves what was changed since: %s", t.changedSince},
		{"skips what is mounted: %s", t.mounts},
		{"skips files with a name elsewhere (hard links): %s", t.elsewhere},
		{"skips devices: %s", t.devices},
		{"another glyph wins at %s", t.yielded},
	} {
		if note.paths.count > 0 {
			c.AddNote(fmt.Sprintf(note.text, note.paths))
		}
	}
	if t.tooDeep.count > 0 {
		c.AddNote(fmt.Sprintf("skips %s of more than %d bytes", phrases.Counted(t.tooDeep.count, "path"), maxPath))
	}
	if t.links > 0 && c.Op != state.Repair && c.Effect == port.EffectWrite {
		c.AddNote(phrases.Counted(t.links, "link") + " not followed")
	}
}

// ShowFound is a part of the port.ResourceType. It returns only the number of recorded paths, as JSON.
func (Reconciler) ShowFound(rec *state.Record) json.RawMessage {
	s, err := readStored(rec.After, rec.Resource)
	if err != nil {
		return host.Encode("something this golem cannot read")
	}
	return host.Encode(map[string]int{"paths": s.Paths})
}

// TellFound is a part of the port.ResourceType. It returns a text like "the owners and modes of 12 paths".
func (Reconciler) TellFound(shown json.RawMessage) string {
	var found struct {
		Paths int `json:"Paths"`
	}
	if json.Unmarshal(shown, &found) != nil {
		return string(shown)
	}
	return "the owners and modes of " + phrases.Counted(found.Paths, "path")
}
