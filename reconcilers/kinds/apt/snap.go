package apt

import (
	"slices"

	"golem/internal/pattern"
	"golem/reconcilers/port"
)

// snapVersion matches the versions that Ubuntu gives to a package that only installs a snap, like 1:1snap1-0ubuntu5.
var snapVersion = pattern.Of(`^\d+:\d+snap\d`)

// addSnap warns that removing a wrapper package for a snap leaves the snap installed. snapd does that installation, so
// golem cannot record it with the changes of the package's scripts.
func (t *turn) addSnap(c *port.Change) {
	if t.now.Installed() == t.want.Installed() {
		return
	}
	if snapVersion().MatchString(t.now.Version) || snapVersion().MatchString(t.want.Version) {
		c.Irreversible = append(slices.Clone(c.Irreversible), "it only installs a snap, which stays when the package goes; snap remove removes it")
	}
}
