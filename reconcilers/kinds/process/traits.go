package process

import (
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

var traits = port.Traits{
	Boot:   port.BootRule{Tree: port.StartsLater, NotBooted: port.StartsLater, Starts: asksForStart},
	Claims: port.Claims{Writes: writtenFiles},
	Path:   port.PathTraits{Change: port.NoPath, Changed: port.CompareStates(filesIn)},
	InTest: port.MayUseContainers,
	Units:  runningUnits,

	WatchesStarts: true,
}

func asksForStart(g *scrolls.Glyph) bool {
	return g.Attrs["state"] != "stopped" && !port.Absent(g.Attrs)
}

// runningUnits lists a process's service, and its timer if it has a schedule.
func runningUnits(name string, a scrolls.Attrs) []string {
	if a["schedule"] != nil {
		return []string{port.ServiceOf(name), timerOf(name)}
	}
	return []string{port.ServiceOf(name)}
}

// writtenFiles lists a process's units, its environment file and its bundle.
func writtenFiles(g *scrolls.Glyph) []string {
	if len(argumentsOf(g.Attrs).command) == 0 { // golem validate may not know the command
		return nil
	}
	return slices.Collect(maps.Keys(planOf(g).paths))
}

func filesIn(_ string, s State) map[string]host.Node {
	nodes := map[string]host.Node{}
	for _, p := range s.Paths {
		nodes[p.Path] = p.Node
	}
	return nodes
}
