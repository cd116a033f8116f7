// Package dataset implements the kind "dataset", which names data for the module restic.
//
// kind.go defines and validates the arguments. item.go turns them into the file in /etc/golem-restic.d that `golem restic`
// reads. dataset.go restores the data on a rebuilt host, and review.go refuses a scroll whose data would not be safe.
package dataset

import (
	"path"
	"slices"
	"strings"
	"unicode"

	"github.com/zclconf/go-cty/cty"

	"golem/internal/pattern"
	"golem/reconcilers/data/pending"
	"golem/reconcilers/data/restic"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

var list = cty.List(cty.String)

// Kind defines the dataset block.
var Kind = port.Kind{
	Sort: "dataset", Traced: true, UsesServices: true, Succeeds: succeeds,
	Kind: scrolls.Kind{
		Name: "dataset", Version: 1, SharedByScrolls: true, LabelAttr: "name",
		Doc: "Data that the module `restic` backs up. On a host that restores, this step fills it, so write it after the data's " +
			"accounts and directories, and before any start. Otherwise it changes no data, and only writes `/etc/golem-restic.d/NAME`. " +
			"When you remove the glyph from the scroll, the data stays, and later backups lack it.",
		Attrs: []scrolls.Attr{
			{Name: "name", Type: cty.String, Doc: "The data's name in the snapshots. Under a new name, older data does not come back. Defaults to the label."},
			{
				Name: "paths", Type: list, Exposed: pending.ItemsDir,
				Doc: "Directories and files. A path may be a link of root's; links below it are saved as links.",
			},
			{
				Name: "exclude", Type: list, Exposed: pending.ItemsDir,
				Doc: "restic's patterns for files that are not saved, and that a restore leaves in place. A relative one matches at any depth of `paths`.",
			},
			{
				Name: "stop", Type: list, Exposed: pending.ItemsDir, Default: "a server on the files",
				Doc: "Units that stop while a backup reads the files, and while a restore moves them. A backup also stops a database " +
					"server or a Dovecot that runs on the files, unless the dataset has `dump`. With `[]`, a backup stops nothing.",
			},
			{
				Name: "stop_for_restore", Type: list, Exposed: pending.ItemsDir,
				Doc: "Units that stop only while a restore moves the files, beside the services that golem sees using them. The data then also waits for a database whose restore has failed.",
			},
			{
				Name: "dump", Type: list, Exposed: scrolls.InArguments,
				Doc: "A command that prints a dump. It runs as root, before `stop`.",
			},
			{
				Name: "load", Type: list, Exposed: scrolls.InArguments,
				Doc: "The command that loads that dump. It runs as root, with the dump's path as its last argument.",
			},
			{
				Name: "ignore", Type: list, Exposed: pending.ItemsDir,
				Doc: "Other directories that need no backup, so that `golem status` does not name them.",
			},
			{
				Name: "code", Type: list, Exposed: pending.ItemsDir,
				Doc: "Like `ignore`, but only for root's files in these directories.",
			},
		},
		Identity: func(a scrolls.Attrs) []string { return []string{argumentsOf(a).name} },
		Check:    check,
		Brings:   bringsItem,
	},
	Traits: traits,
}

type arguments struct {
	name                 string
	paths, exclude       []string
	stop, stopForRestore []string
	dump, load           []string
	ignore, code         []string
}

func argumentsOf(a scrolls.Attrs) arguments {
	return arguments{
		name: port.Str(a, "name"), paths: pathsIn(a, "paths"), exclude: port.Strings(a, "exclude"),
		stop: port.Strings(a, "stop"), stopForRestore: port.Strings(a, "stop_for_restore"),
		dump: port.Strings(a, "dump"), load: port.Strings(a, "load"), ignore: pathsIn(a, "ignore"), code: pathsIn(a, "code"),
	}
}

// ForbidsStop reports whether a dataset's arguments say that no backup may stop a server on its files.
func ForbidsStop(a scrolls.Attrs) bool { return a["stop"] != nil && len(argumentsOf(a).stop) == 0 }

func pathsIn(a scrolls.Attrs, name string) (paths []string) {
	for _, p := range port.Strings(a, name) {
		paths = append(paths, strings.TrimSuffix(p, "/"))
	}
	return paths
}

// succeeds reports whether old is the command by which a released module restored this data.
func succeeds(g, old *scrolls.Glyph) bool {
	return old.Kind == "command" && slices.Equal(port.Strings(old.Attrs, "run"), []string{pending.Program, "fill", argumentsOf(g.Attrs).name})
}

var (
	validName  = pattern.Of(`^[A-Za-z0-9][A-Za-z0-9._-]{0,199}$`)
	systemPath = pattern.Of(`^/(etc|usr|var|var/lib|s?bin|lib|(boot|dev|proc|run|sys|var/lib/(dpkg|golem|golem-restic))(/.*)?)$`)
	serverPath = pattern.Of(`^/var/lib/((mysql|mariadb)(/.*)?|postgresql(/[0-9.]+(/.*)?)?)$`)
)

func check(a scrolls.Attrs) []scrolls.Problem {
	args := argumentsOf(a)
	var problems port.Problems
	switch isEmpty := len(args.lines()) == 0; {
	case !validName().MatchString(args.name):
		problems.Addf("name", "Not a dataset's name", "%q must have only letters, digits, dots, hyphens and underscores, and begin with a letter or digit.", args.name)
	case args.name == pending.Undeclared && !isEmpty:
		problems.Addf("name", "Name is taken", "The module restic uses the name %q. Choose another.", args.name)
	case args.name != pending.Undeclared && isEmpty:
		problems.Addf("", "Dataset has nothing to back up", "Write paths, or dump and load.")
	case len(args.dump) > 0 && len(args.load) == 0:
		problems.Addf("dump", "Dump cannot be restored", "Write load, too: the command that gets the dump's path.")
	case len(args.load) > 0 && len(args.dump) == 0:
		problems.Addf("load", "load needs a dump command", "Write dump, too: the command that prints the data.")
	}
	problems = slices.Concat(problems, checkPaths("paths", args.paths), checkPaths("ignore", args.ignore), checkPaths("code", args.code), checkRestorable(args.paths))
	for _, text := range args.exclude {
		if !restic.IsValid(text) || strings.ContainsFunc(text, unicode.IsControl) {
			problems.Addf("exclude", "Not a pattern", `%q is no pattern of restic. Write one like "cache", "*.tmp" or "**/tmp/*".`, text)
		}
	}
	return slices.Concat(problems, checkUnits("stop", args.stop), checkUnits("stop_for_restore", args.stopForRestore))
}

func checkUnits(attr string, names []string) (problems port.Problems) {
	for _, name := range names {
		problems = append(problems, systemd.CheckName(attr, strings.TrimPrefix(name, "compose:"))...)
	}
	return problems
}

func checkPaths(attr string, paths []string) (problems port.Problems) {
	for _, p := range paths {
		hasOddCharacter := strings.ContainsFunc(p, unicode.IsControl) || strings.Contains(p, "*")
		if !path.IsAbs(p) || path.Clean(p) != p || hasOddCharacter {
			problems.Addf(attr, "Not a path", `%q must be an absolute path like "/srv/wiki", without patterns, "..", tabs or line breaks.`, p)
		}
	}
	return problems
}

func checkRestorable(paths []string) (problems port.Problems) {
	for _, p := range paths {
		switch {
		case p == "/" || systemPath().MatchString(p):
			problems.Addf("paths", "System directory cannot be a dataset", `A restore of %s would break a new host. Name the data in it, like "/etc/wireguard".`, p)
		case serverPath().MatchString(p):
			problems.Addf("paths", "Path belongs to a database server", "A copy of %s would not work. Remove it from paths: each backup has a dump of every database.", p)
		case slices.ContainsFunc(paths, func(outer string) bool { return outer != "" && host.Beneath(p, outer) }):
			problems.Addf("paths", "Path is inside another path of the dataset", "%s is saved with the directory around it. Name only the outer one.", p)
		}
	}
	return problems
}
