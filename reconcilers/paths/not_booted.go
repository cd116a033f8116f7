package paths

import "golem/internal/boot"

func init() {
	for _, kind := range (Reconciler{}).Kinds() {
		boot.Register(kind.Name, boot.Rule{Tree: boot.Works, NotBooted: boot.Works})
	}
}
