package linux

import (
	"bytes"
	"os"
	"strings"
	"sync"
)

// InUserNamespace reports whether golem runs in a user namespace other than the first, as in an unprivileged container.
var InUserNamespace = sync.OnceValue(func() bool {
	const allIDs = "4294967295"
	idMap, err := os.ReadFile("/proc/self/uid_map") // a kernel without user namespaces has no such file
	return err == nil && !bytes.Contains(idMap, []byte(allIDs))
})

// OverlayAttrPrefix returns the prefix of the extended attributes that golem's overlays set in their upper layers.
// In a user namespace, root may not set "trusted" attributes.
func OverlayAttrPrefix() string {
	if InUserNamespace() {
		return "user.overlay."
	}
	return "trusted.overlay."
}

// IsOverlayAttr reports whether an extended attribute has the OverlayAttrPrefix.
func IsOverlayAttr(name string) bool {
	return strings.Contains(name, ".overlay.") && strings.HasPrefix(name, OverlayAttrPrefix()) // most runs need not read /proc
}
