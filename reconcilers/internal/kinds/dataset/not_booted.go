package dataset

import "golem/internal/boot"

func init() {
	boot.Register(Kind.Name, boot.Rule{Tree: boot.Works, NotBooted: boot.Works})
}
