package databases

import "golem/internal/boot"

func init() {
	boot.Register(databaseKind, boot.Rule{Tree: boot.Refuses, NotBooted: boot.Waits})
	boot.Register(userKind, boot.Rule{Tree: boot.Refuses, NotBooted: boot.Waits})
}
