package machine

import (
	"os"
	"path/filepath"
)

// ModulesDir has the modules that come with golem, as seen from a room of e2e.
const ModulesDir = "../../commands/modules"

// AddModules puts modules that come with golem beside the scroll that Declare writes, into Site/modules.
func (m *Machine) AddModules(names ...string) {
	m.T.Helper()
	m.WantsEffect = true
	for _, name := range names {
		m.Check(os.CopyFS(m.Inside(filepath.Join(Site, "modules", name)), os.DirFS(filepath.Join(ModulesDir, name))))
	}
}
