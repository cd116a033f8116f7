package aptget

import (
	"cmp"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/system/dpkg"
)

// An Action is one package that apt would install or remove.
type Action struct {
	Resource string
	Version  string // "" for a removal
}

var actionLine = pattern.Of(`^(Inst|Remv|Purg) (\S+)(?: \[([^\]]*)\])?(?: \((\S+) .*\[([^\]]+)\]\))?`)

// Simulate returns the actions that "apt-get install" would take. It allows downgrades and changes to held or essential
// packages, because golem checks those itself with better messages. db is used only to name the packages.
func (c Client) Simulate(db *dpkg.Database, args ...string) ([]Action, error) {
	argv := getCommand("-s", "-o", "APT::Get::Show-User-Simulation-Note=false",
		"--allow-downgrades", ChangeHeld, RemoveEssential, "install")
	out, err := c.query(append(argv, args...)...)
	if err != nil {
		return nil, refusal(out, err)
	}
	return readActions(db, string(out.Stdout)), nil
}

// readActions reads the output of a simulation.
func readActions(db *dpkg.Database, text string) (actions []Action) {
	for line := range strings.SplitSeq(text, "\n") {
		m := actionLine().FindStringSubmatch(line)
		if m == nil {
			continue
		}
		name, arch, _ := strings.Cut(m[2], ":")
		a := Action{Resource: db.Resource(name, cmp.Or(arch, m[5]))}
		if m[1] == "Inst" {
			a.Version = m[4]
		}
		actions = append(actions, a)
	}
	return actions
}

// KeptSimulation calls simulate and caches its result. The question argument is the cache key. The result expires when
// dpkg's state changes, or apt's package lists, auto/manual marks or configuration do.
func (c Client) KeptSimulation(question string, simulate func() ([]Action, error)) ([]Action, error) {
	return kept(c.w.Host, "apt-get -s\x00"+c.previewConfig()+"\x00"+question, simulationInputs, simulate)
}

// UpgradeTakes reports whether dist-upgrade would upgrade a package. dist-upgrade holds back phased updates, whereas
// "apt-get install NAME" does not.
func (c Client) UpgradeTakes(resource string) (bool, error) {
	out, err := c.query(getCommand("-s", "dist-upgrade")...)
	if err != nil {
		return false, host.Wrap(refusal(out, err), "ask apt about the phased update of", resource)
	}
	return strings.Contains("\n"+string(out.Stdout), "\nInst "+resource+" "), nil
}
