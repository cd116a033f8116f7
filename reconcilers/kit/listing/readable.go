package listing

import (
	"fmt"

	"golem/internal/phrases"
	"golem/reconcilers/host"
)

// LostAccessWarning returns the warning for a copied directory in which the group or others can no longer read some paths.
// It names the first path with its modes, and counts the others.
func LostAccessWarning(first string, before, after, others int) string {
	paths := fmt.Sprintf("%s (%04o → %04o)", host.Quoted(first), before, after)
	if others > 0 {
		paths += " and " + phrases.Counted(others, "more path")
	}
	return "Fewer users will be able to read " + paths + ", so a web server may no longer serve the files. golem copies the modes of the source, " +
		"which depend on the umask of its checkout. If you did not mean this, clone again with umask 022."
}
