package kernel

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// A moduleUse describes the references to a loaded module.
type moduleUse struct {
	count   int      // all references
	modules []string // the modules that hold a reference
}

// usage parses a module's line in /proc/modules. It returns false if the module is not loaded.
func usage(w *port.World, name string) (moduleUse, bool) {
	for line := range strings.Lines(port.ReadOrEmpty(w.Host, "/proc/modules")) {
		if f := strings.Fields(line); len(f) > 3 && f[0] == name {
			count, err := strconv.Atoi(f[2])
			if err != nil {
				count = 1 // this kernel unloads no modules
			}
			return moduleUse{count, strings.FieldsFunc(f[3], func(c rune) bool { return c == ',' || c == '-' })}, true
		}
	}
	return moduleUse{}, false
}

func isLoaded(w *port.World, name string) bool {
	_, is := usage(w, name)
	return is
}

// isMissingAtBoot reports whether a module is loaded now, but no file and no glyph has it loaded at boot.
func isMissingAtBoot(w *port.World, module string) bool {
	file, err := bootModule(w, module)
	lacksBootEntry := err == nil && file == "" && w.Declares(moduleSort, module) == nil
	return lacksBootEntry && w.Host.IsUp() && isLoaded(w, module)
}

// releases returns the set of modules that the plan so far unloads or stops using. A key is "module NAME" for an
// unloaded module, or "parameter NAME" for a module, like tcp_bbr, that a sysctl no longer selects.
func releases(w *port.World) *sync.Map {
	return port.Remember(w, "released kernel modules", func() *sync.Map { return &sync.Map{} })
}

func isReleased(w *port.World, what string) bool {
	_, is := releases(w).Load(what)
	return is
}

// recordReleased records the module of a congestion control or queueing discipline that the plan deselects.
func recordReleased(w *port.World, c single.Change[Parameter]) {
	prefix := map[string]string{"net.ipv4.tcp_congestion_control": "tcp_", "net.core.default_qdisc": "sch_"}[c.Resource]
	if prefix != "" && c.From.Value != c.To.Value && !w.Applying {
		releases(w).Store("parameter "+prefix+c.From.Value, true)
	}
}

// recordUnloaded records the modules that a planned change unloads, including unused dependencies.
func recordUnloaded(w *port.World, c single.Change[Module]) {
	if c.From.Loaded && !c.To.Loaded && !w.Applying {
		for _, name := range slices.Backward(c.From.Brought) {
			if user, _ := userOf(w, name); user == "" {
				releases(w).Store("module "+name, true)
			}
		}
	}
}

// userOf names who still uses a module after the changes planned so far, or returns "". The boolean is false if that
// is a guess: the plan unloads all dependent modules, but there are more references than dependents. One module may
// hold several, so they are assumed to be released.
func userOf(w *port.World, name string) (user string, sure bool) {
	use, _ := usage(w, name)
	left := slices.DeleteFunc(slices.Clone(use.modules), func(m string) bool { return isReleased(w, "module "+m) })
	use.count -= len(use.modules)
	if isReleased(w, "parameter "+name) {
		use.count--
	}
	switch {
	case len(left) > 0 || use.count <= 0:
		return strings.Join(left, ", "), true
	case len(use.modules) > 0:
		return "", false
	}
	return "a program", true
}

// Settle is one of single.Hooks. It cancels the unloading of a module that is still in use after the changes
// planned before it, or that the approved plan leaves loaded.
func (modules) Settle(ctx context.Context, w *port.World, v single.View[Module], t single.Target[Module], planned *single.Target[Module]) (single.Target[Module], error) {
	if t.Forget || !v.Now.Loaded || t.To.Loaded {
		return t, nil
	}
	switch user, sure := userOf(w, cmp.Or(v.Now.real, v.Resource)); {
	case user != "":
		t.To.Loaded, t.Reason = true, notAtBoot+"; it stays loaded until then: "+user+" uses it"
	case planned != nil && planned.To.Loaded:
		t.To.Loaded, t.Reason = true, planned.Reason
	case !sure:
		t.Unsure, t.Reason = true, "unloaded unless a program still uses it then, and "+notAtBoot
	}
	return t, nil
}
