package mounts

import "golem/internal/boot"

func init() {
	boot.Register(MountKind.Name, boot.Rule{Tree: boot.WritesFiles, NotBooted: boot.WritesFiles})
	boot.Register(SwapKind.Name, boot.Rule{Tree: boot.WritesFiles, NotBooted: boot.WritesFiles})
}
