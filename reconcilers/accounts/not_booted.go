package accounts

import "golem/internal/boot"

func init() {
	boot.Register(UserKind.Name, boot.Rule{Tree: boot.Refuses, NotBooted: boot.Works})
	boot.Register(GroupKind.Name, boot.Rule{Tree: boot.Refuses, NotBooted: boot.Works})
}
