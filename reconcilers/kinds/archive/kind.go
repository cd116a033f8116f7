package archive

import (
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/fetch"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// Kind is the kind "archive".
var Kind = port.Kind{
	Sort: port.ArchiveSort, Shape: "archive:PATH:NAME", Serves: true, Traced: true,
	Kind: scrolls.Kind{
		Name: "archive", Version: 1, LabelAttr: "path", Divided: true,
		Doc: "The files of an archive or of a local directory, put into a directory. The archive is tar, tar.gz, tar.bz2, tar.xz, tar.zst or zip; golem " +
			"recognizes which by its content. In a zip from Windows, backslashes separate directories, and a name that is not UTF-8 is read as CP437. NAME in the key is the name of the source.\n\n" +
			"A single file that ends in `.gz`, `.bz2`, `.xz` or `.zst` is unpacked under the source's name, without that ending. It gets " +
			"the mode 0644, or 0755 if it is an ELF program or begins with `#!`. If the source is private and outside the scroll's " +
			"directories, only the owner may read the file.\n\n" +
			"A directory as `source` counts as a tar of its files, links and directories, without any `.git`, and without times. " +
			"Modes are copied, except write permission for the group and others, so clones with the umasks 022 and 002 are equal. " +
			"The plan warns if files become less readable, as they do from a clone with the umask 027. " +
			"The first plan counts the files. Later plans list the changed files, with the diffs of those that everybody may read, " +
			"and only those that changed are written. The host's journal gets each version of the whole directory, also the files " +
			"that `exclude` leaves out. The directory must not contain the journal, `path`, a socket, a pipe or a device.\n\n" +
			"golem checks every entry before it writes anything. It refuses the whole archive if an entry leads out of the " +
			"directory, is not a file, directory or link, or is setuid or setgid; or if the archive unpacks to more than 100,000 " +
			"entries, or to more than a gigabyte and 200 times its own size. `plan` checks a local archive. `apply` downloads and " +
			"checks one from a URL, before it shows its plan.\n\n" +
			"Times come from the archive. But programs like PHP notice a change only by the time. So a new or changed file gets the " +
			"present time if the archive's previous version had a file of the same time, or if the file that it replaces is not older. " +
			"An undo restores the earlier times. A rollback gives a file the archive's time, unless the file has that already.\n\n" +
			"Permissions come from the archive, except write permission for everybody and the setgid and sticky bits of " +
			"directories. Owners, ACLs and extended attributes do not. A hard link becomes a file of its own. Existing " +
			"directories stay as they are. Use `exclude` for a file that another glyph manages. When you remove the glyph from " +
			"the scroll, exactly its files are removed, or what they replaced comes back; directories that golem created for it " +
			"are removed if they are empty. If somebody changed a file, a backup keeps that version.",
		Attrs: []scrolls.Attr{
			{Name: "path", Type: cty.String, Doc: "The directory to unpack into: an absolute path without `..` or double slashes. Links are followed. Defaults to " +
				"the label."},
			{
				Name: "source", Type: cty.String, Required: true, File: true, Directory: true, URL: true, TypeText: "file, directory or URL",
				Doc: "An archive or a directory, relative to the scroll's directory, or an https or http URL. A URL also needs `sha256`.",
			},
			{
				Name: "sha256", Type: cty.String, Default: "none; required with a URL",
				Doc: "The archive's SHA-256, in hex. A tar without an end mark needs it too, because it may have been cut short.",
			},
			{
				Name: "strip", Type: cty.Number, Default: "`0`",
				Doc: "How many leading directories to remove from each name. Entries with no more parts than that are not unpacked, " +
					"and the plan counts such files. Unlike tar's `--strip-components`, it does not count a leading `./`: for `./app/bin`, write `1` where tar needs `2`.",
			},
			{
				Name: "include", Type: cty.List(cty.String), Default: "everything",
				Doc: "The entries to unpack: patterns for the names after `strip`. `*` matches within one directory, `**` across " +
					"directories. A directory stands for everything in it.",
			},
			{Name: "exclude", Type: cty.List(cty.String), Default: "nothing", Doc: "The entries to leave out, written the same way."},
			place.WithDefault(place.OwnerAttr, "`root` for a new file"), place.WithDefault(place.GroupAttr, "`root`, or that of a setgid directory, for a new file"),
		},
		NoAdopt: "The host does not show which archive files came from. Declare the archive with its source: files that are " +
			"already correct are only recorded.",
		Identity:  identity,
		Check:     check,
		Canonical: canonical,
	},
	Traits: traits,
}

// arguments holds an archive glyph's arguments, except owner and group, which package place reads.
type arguments struct {
	path             string
	source           string // a URL, or a local path as the scroll has it
	isURL            bool
	isDirectory      bool // the source is a local directory, which golem reads as if it were a tar
	isPrivate        bool // the source is outside the scroll's directories, and not everybody may read it
	sha256           string
	hasSHA256        bool
	strip            int
	include, exclude []string
}

func argumentsOf(a scrolls.Attrs) arguments {
	args := arguments{
		path: port.Str(a, "path"), strip: port.Int(a, "strip", 0),
		include: port.Strings(a, "include"), exclude: port.Strings(a, "exclude"),
	}
	args.sha256, args.hasSHA256 = a["sha256"].(string)
	switch source := a["source"].(type) {
	case string:
		args.source, args.isURL = source, true
	case map[string]any:
		args.source, args.isDirectory = port.Str(source, "path"), source["directory"] == true
		args.isPrivate = source[scrolls.SourceIsClosed] == true
	}
	return args
}

// fileName returns the base name of the source, which distinguishes archives with the same destination.
func (args arguments) fileName() string {
	name := args.source
	if args.isURL {
		if u, err := url.Parse(name); err == nil {
			name = u.Path
		}
	}
	if name = path.Base(name); name == "/" || name == "." {
		return "archive"
	}
	return name
}

func identity(a scrolls.Attrs) []string {
	args := argumentsOf(a)
	return []string{args.path, args.fileName()}
}

// check validates the arguments without opening the archive.
func check(a scrolls.Attrs) []scrolls.Problem {
	args := argumentsOf(a)
	var problems port.Problems
	// golem never creates or removes a system directory like /usr. An archive may still unpack into most of them, because it
	// manages only the paths inside.
	if !host.Protected[args.path] || slices.Contains([]string{"/", "/proc", "/sys", "/dev"}, args.path) {
		problems = append(problems, host.CheckPath("path", args.path)...)
	}
	problems = append(problems, fetch.Check(a, args.sha256, args.hasSHA256, "Archive")...)
	if args.strip < 0 {
		problems.Addf("strip", "Invalid value for strip", "It must be a whole number, 0 or more.")
	}
	checkPatterns(&problems, "include", args.include)
	checkPatterns(&problems, "exclude", args.exclude)
	return problems
}

func checkPatterns(problems *port.Problems, attr string, patterns []string) {
	for _, pattern := range patterns {
		isCleanRelative := pattern != "" && !strings.HasPrefix(pattern, "/") && path.Clean(pattern) == strings.TrimSuffix(pattern, "/")
		if !doublestar.ValidatePattern(pattern) || !isCleanRelative {
			problems.Addf(attr, "Not a pattern", "%q is not a pattern of names inside the archive, like \"bin/*\" or \"**/*.conf\".", pattern)
		}
	}
}

// canonical replaces the source argument with its checksum, so that the glyph's hash does not depend on the archive's location.
func canonical(a scrolls.Attrs) scrolls.Attrs {
	args := argumentsOf(a)
	c := maps.Clone(a)
	delete(c, "source")
	c["sha256"] = fetch.Checksum(a)
	if args.strip == 0 {
		delete(c, "strip")
	}
	if len(args.include) == 0 {
		delete(c, "include")
	}
	if len(args.exclude) == 0 {
		delete(c, "exclude")
	}
	return c
}
