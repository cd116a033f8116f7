package git

import "golem/internal/boot"

func init() {
	boot.Register(Kind.Name, boot.Rule{Tree: boot.Refuses, NotBooted: boot.Works})
}
