package original

import (
	"golem/reconcilers/host"
	"golem/reconcilers/system/dpkg"
)

// shipper returns the name and version of the package that ships the path today.
func (in *inquiry) shipper() string { return in.origin.Package + " " + in.origin.Version }

func (in *inquiry) replacedText() string {
	switch {
	case !in.isPristine:
		return "replaced by " + in.shipper() + ", and changed since"
	case in.isCurrent(): // the package has not changed, so perhaps a person restored its file
		return "it is as " + in.shipper() + " ships it again"
	case in.Left.Type == host.Absent:
		return "installed by " + in.shipper()
	}
	return "replaced by " + in.shipper()
}

func (in *inquiry) ownFileText() string {
	if !in.isPristine {
		return in.shipper() + " has replaced it, and it was changed since"
	}
	return "it is the " + string(in.Now.Type) + " of " + in.shipper() + " now"
}

func (in *inquiry) updatedText() string { return "the file of " + in.shipper() + " takes its place" }

func (in *inquiry) newerText(at string) string {
	return "the file of " + in.shipper() + " stays beside it, in " + host.Quoted(at)
}

func (in *inquiry) outdatedText() string {
	advice := in.catalog.habits().reinstall
	if in.origin.Conffile {
		advice = in.catalog.habits().reinstallConffile
	}
	return in.shipper() + " ships another version, which is not on this host; to get it, " + advice + " " + in.origin.Package
}

// goneText returns two messages about a file that its package no longer ships. The first explains why the saved copy
// is obsolete, and the second how golem's version disappeared.
func (in *inquiry) goneText(state dpkg.State, divertedTo string) (why, cause string) {
	name := in.Note.Package
	switch {
	case !state.HasFiles():
		return name + " is no longer installed", "removed with the package " + name + " " + in.Note.Version
	case divertedTo != "":
		return divertedText(name, divertedTo), "diverted to " + host.Quoted(divertedTo)
	}
	return noLongerShips(name, state.Version), "dropped by " + name + " " + state.Version
}

func noLongerShips(name, version string) string { return name + " " + version + " no longer ships it" }

func divertedText(name, to string) string {
	return "the file of " + name + " is diverted to " + host.Quoted(to) + " now, and stays as it is there"
}
