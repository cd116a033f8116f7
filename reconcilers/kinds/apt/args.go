package apt

import (
	"golem/reconcilers/kinds/apt/purge"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// arguments holds the arguments of an apt glyph; Kind documents them. Package fetch reads the value of source.
type arguments struct {
	name, version, release, sha256 string
	purge                          purge.Mode
	// hold and recommends are nil if they are unset.
	hold, recommends             *bool
	allowRemoval, allowDowngrade bool
	// These distinguish an unset argument from an empty one.
	hasVersion, hasRelease, hasSHA256, hasPurge, hasHold, hasSource bool
}

func argumentsOf(a scrolls.Attrs) arguments {
	args := arguments{
		name:       port.Str(a, "name"),
		hold:       port.Bool(a, "hold"),
		recommends: port.Bool(a, "recommends"),
		hasSource:  a["source"] != nil,
	}
	args.version, args.hasVersion = a["version"].(string)
	args.release, args.hasRelease = a["release"].(string)
	args.sha256, args.hasSHA256 = a["sha256"].(string)
	args.allowRemoval, _ = a["allow_removal"].(bool)
	args.allowDowngrade, _ = a["allow_downgrade"].(bool)
	_, args.hasHold = a["hold"]
	mode, hasPurge := a["purge"].(string)
	args.purge, args.hasPurge = purge.Mode(mode), hasPurge
	return args
}
