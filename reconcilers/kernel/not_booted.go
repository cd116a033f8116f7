package kernel

import "golem/internal/boot"

func init() {
	boot.Register(ParameterKind.Name, boot.Rule{Tree: boot.WritesFiles, NotBooted: boot.WritesFiles})
	boot.Register(ModuleKind.Name, boot.Rule{Tree: boot.WritesFiles, NotBooted: boot.WritesFiles})
}
