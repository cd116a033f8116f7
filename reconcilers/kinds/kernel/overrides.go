package kernel

import (
	"fmt"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/sysctl"
	"golem/scrolls"
)

// overridingFiles implements port.ResourceType.HarmsAtEnd. It finds a file that is read after golem's, and has another value.
func overridingFiles(w *port.World, t *port.Turn) []port.Harm {
	if len(t.Set) == 0 {
		return nil
	}
	name, value := t.Resource, valueOf(t.Set[0].Attrs)
	differs := func(at setting) bool {
		return at.file != "" && sysctl.KernelForm(name, at.value, value) != sysctl.KernelForm(name, value, value)
	}
	// Look has read the same files, and reported any error.
	if boots, reset, err := bootValue(w, name); err == nil && differs(boots) && isReadAfterOwn(name, boots, reset) {
		return overriddenBy(w, name, boots, "is read after golem's own file")
	}
	if legacy := legacyValue(w, name); differs(legacy) {
		return overriddenBy(w, name, legacy, "sysctl --system reads that file last")
	}
	return nil
}

// isReadAfterOwn reports whether another file sets a parameter at boot, whichever of its two file names golem uses.
func isReadAfterOwn(name string, boots, reset setting) bool {
	overridesUsual := readAfter(boots.file, parameterFile(name)) && boots != reset && boots.file != lateFile(name)
	return overridesUsual || readAfter(boots.file, lateFile(name))
}

func overriddenBy(w *port.World, name string, at setting, why string) []port.Harm {
	what := fmt.Sprintf("%s sets %s to %s, and %s", host.Quoted(at.file), name, at.value, why)
	h := port.Harm{Argument: "value", What: what, Left: what, Where: "change it there", IsDoubtful: w.CommandMentions(at.file)}
	var blocks []string
	for line := range strings.Lines(textOf(w, at.file)) {
		if a, ok := parseAssignment(at.file, strings.TrimSpace(line)); ok && a.name == name {
			blocks = append(blocks, port.RemovalOfLine(at.file, strings.TrimRight(line, "\r\n")))
		}
	}
	if blocks != nil && w.InForce(scrolls.MakeKey("file", at.file)) == nil {
		h.Cures, h.Where = []string{strings.Join(blocks, "\n")}, "above this block"
	}
	return []port.Harm{h}
}
