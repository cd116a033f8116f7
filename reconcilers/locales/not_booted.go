package locales

import "golem/internal/boot"

func init() {
	boot.Register(Kind.Name, boot.Rule{Tree: boot.WritesFiles, NotBooted: boot.Works})
}
