package adopt

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
)

// This file separates hand-written files from program data in the directory of a site or an application. An apply would
// revert a program's changes to a declared file, so files of unknown purpose are left out (docs/design/adopt.md).

var (
	// treeRoot matches the top directory of an application or site.
	treeRoot = pattern.Of(`^/(opt|srv|var/www)/[^/]+`)
	// dataName matches the usual names of files and directories that programs write at run time.
	dataName = pattern.Of(`(^|/)(data|db|logs?|uploads?|caches?|te?mp|backups?|dumps|snapshots|releases|mirrors?|sessions?|` +
		`storage|spool|state|run|__pycache__|\.git)$|` +
		`\.(log(\.\d+)?(\.gz)?|out|pid|lock|sock|db|sqlite3?|rdb|aof|dump|state|pyc)(-wal|-shm|-journal)?$`)
	// serialName matches generated names: dates, timestamps, checksums and numbered backups.
	serialName = pattern.Of(`(^|\D)(20\d\d[_-]?[01]\d[_-]?[0-3]\d|1\d{9}(\D|$))|^[0-9a-f-]{32,}|^(hourly|daily|weekly|monthly)\.\d+$`)
	// assetDir matches the directories for a site's static assets.
	assetDir = pattern.Of(`/(img|images|icons|fonts|css|assets|static|themes?|dist)(/|$)|/(public(_html)?|html|htdocs|www|web)$`)
	// libraries matches the directories that a language's package manager fills.
	libraries = pattern.Of(`/(\.?venv|node_modules|vendor|site-packages)(/|$)`)

	codeName = pattern.Of(`(?i)\.(sh|bash|py|wsgi|f?cgi|[cm]?js|[jt]sx?|vue|rb|ru|php|inc|p[lm]|lua|awk|go|[ch]|[jw]ar|dll|so|wasm|` +
		`html?|s?css|map|md|tm?pl|j2|erb|ejs|twig)$|/((caddy|docker|gem|make|proc)file|(docker-)?compose\.ya?ml)$`)
	settingsName = pattern.Of(`(?i)\.(conf|cfg|cnf|ini|toml|ya?ml|properties|htaccess|service|socket|timer|webmanifest)$|[./]env(ironment|\.\w+)?$|` +
		`(config|settings)[^/]*\.(json|xml)$|/(\.\w+(rc|pass|cfg)|(requirements|robots)\.txt|(package(-lock)?|composer)\.json)$`)
	mediaName = pattern.Of(`(?i)\.(svg|png|jpe?g|gif|webp|avif|ico|woff2?|[ot]tf|eot)$`)
)

// A fileClass is a file's probable purpose.
type fileClass int

const (
	doubtfulFile fileClass = iota
	codeFile               // a program, or a page
	settingsFile
	mediaFile // an image or a font, which may also be an upload
	fileClasses
)

func (c *drafter) classOf(p string, n host.Node) fileClass {
	switch head := c.head(p); { // the mode alone is unreliable: chmod -R makes data executable, too
	case codeName().MatchString(p), strings.HasPrefix(head, "#!"), strings.HasPrefix(head, elfMagic) && n.Mode&0o111 != 0:
		return codeFile
	case settingsName().MatchString(p):
		return settingsFile
	case mediaName().MatchString(p):
		return mediaFile
	}
	return doubtfulFile
}

// storeOf recognizes a directory whose files are only valid together, like a git repository, from the names in it. It
// returns a description, or "" for any other directory.
func storeOf(names []string) string {
	for _, layout := range [][2]string{
		{"config keys snapshots", "a repository of restic"},
		{"config data README", "a repository of borg"},
		{"HEAD objects refs", "a repository of git"},
		{"format db hooks", "a repository of Subversion"},
		{"dists pool", "an archive of packages"},
		{"cur new tmp", "a mailbox"},
		{"PG_VERSION", "a database"},
		{"ibdata1", "a database"},
		{".minio.sys", "a store of MinIO"},
		{"CACHEDIR.TAG", "a cache"},
		{ScrollFile + " " + IgnoreFile, "a scroll"}, // an apply would undo each edit of a scroll that declares itself
		{ScrollFile + " " + SecretsFile, "a scroll"},
		{ScrollFile + " " + FilesDir, "a scroll"},
	} {
		if !slices.ContainsFunc(strings.Fields(layout[0]), func(name string) bool { return !slices.Contains(names, name) }) {
			return layout[1]
		}
	}
	return ""
}

func (s *scanner) remarkOnStore(p, store string) {
	s.remark("%s: it is %s; move it to a new host yourself", host.Quoted(p), store)
}

// areSerial reports whether more than half of the names look generated (see serialName).
func areSerial(names []string) bool {
	others := slices.DeleteFunc(slices.Clone(names), serialName().MatchString)
	return 2*len(others) < len(names)
}

// A survey sorts the paths below a directory into those that look hand-written and files of unknown purpose.
type survey struct {
	written, doubtful []string
	count             [fileClasses]int
	leftOut           int // counts files omitted as program output, except in obvious places like logs/
}

// survey classifies the paths below a directory, and adds subdirectories that programs fill to c.dataDirs. It decrements
// *budget for each path that it visits, and stops when the budget is negative.
func (c *drafter) survey(dir string, budget *int) (survey, error) {
	names, err := c.firstNames(dir)
	if err != nil || len(names) == 0 || libraries().MatchString(dir) {
		return survey{}, err
	}
	var found survey
	why := whyDataByNames(dir, names)
	if why == "" {
		found, err = c.surveyEntries(dir, names, budget)
		why = c.whyDataByFiles(dir, found)
	}
	if why != "" && *budget >= 0 {
		c.dataDirs[dir], found = why, survey{leftOut: max(len(names), found.leftOut)}
		if dataName().MatchString(dir) {
			found.leftOut = 0
		}
	}
	return found, err
}

func (c *drafter) surveyEntries(dir string, names []string, budget *int) (found survey, _ error) {
	*budget -= len(names)
	for _, name := range names {
		p := path.Join(dir, name)
		if *budget < 0 || c.skips(p) {
			continue
		}
		n, err := c.w.Look(p)
		if err != nil {
			return found, err
		}
		if n.Type == host.File {
			class := c.classOf(p, n)
			found.count[class]++
			if class == doubtfulFile {
				found.doubtful = append(found.doubtful, p)
				continue
			}
		}
		below, err := c.survey(p, budget)
		if err != nil {
			return found, err
		}
		found.written = append(append(found.written, p), below.written...)
		found.doubtful = append(found.doubtful, below.doubtful...)
		found.leftOut += below.leftOut
		for class, files := range below.count {
			found.count[class] += files
		}
	}
	return found, nil
}

// whyDataByNames explains why a directory seems to hold a program's output, like logs or uploads, or returns "".
// It judges by the names of the directory and its entries.
func whyDataByNames(dir string, names []string) string {
	switch {
	case dataName().MatchString(dir):
		return "by its name it holds data"
	case len(names) > maxEntries:
		return fmt.Sprintf("they are more than %d", maxEntries)
	case areSerial(names):
		return "their names are dates or checksums, so a program seems to write them"
	}
	return storeOf(names)
}

// whyDataByFiles explains why a directory seems to hold a program's output, or returns "". It judges by how few of the
// files are code or settings, and by whether a service may write there.
func (c *drafter) whyDataByFiles(dir string, found survey) string {
	code, settings, media, doubtful := found.count[codeFile], found.count[settingsFile], found.count[mediaFile], found.count[doubtfulFile]
	isSite := code > 0 && treeRoot().FindString(dir) == dir // being writable proves nothing here: people chown -R whole sites
	isShipped := isSite || (assetDir().MatchString(dir) && c.isOpenToService(path.Dir(dir)))
	switch {
	case !isShipped && media+doubtful > code+settings && c.isOpenToService(dir):
		return "a service may write there"
	case code+media == 0 && doubtful+found.leftOut > settings:
		return "they do not look like programs, pages or settings"
	}
	return ""
}

// isOpenToService reports whether a system account other than root may write into a directory.
func (s *scanner) isOpenToService(dir string) bool {
	isService := func(id int) bool { return id > 0 && id < firstHumanID }
	n, err := s.w.Look(dir)
	isServiceWritable := isService(n.UID) || (isService(n.GID) && n.Mode&0o020 != 0)
	isWorldWritable := n.Mode&0o002 != 0
	return err == nil && (isServiceWritable || isWorldWritable)
}

// addTree declares the directory of an application or a site. It declares the files, too, unless there are too many or the
// directory is a git checkout.
func (c *drafter) addTree(root string, by *leaf) error {
	const most = 100
	isOthers := c.owner(root) != "" && !host.Beneath(root, "/var/www")
	if c.find("git", root) != nil {
		c.crowded[root] = true
	}
	isHandled := c.reached[root] || c.crowded[root]
	if isHandled || isOthers || c.skips(root) {
		return nil
	}
	names, err := c.firstNames(root)
	if err != nil {
		return err
	}
	c.proposals = nil
	if !dataName().MatchString(root) && storeOf(names) == "" && c.proposeParts(root, usedBy(by)) {
		c.reached[root], c.crowded[root] = true, true
		c.addFor(by, c.proposals[0])
		return nil
	}
	budget := maxEntries
	found, err := c.survey(root, &budget)
	if err != nil {
		return err
	}
	if len(found.written) > most || budget < 0 {
		c.remarkOnTooMany(root, usedBy(by), most)
		found = survey{}
	}
	c.doubtful[root] = found.doubtful
	if c.owner(root) != "" { // addReached skips a package's directory
		c.remarkOnDataDir(root)
	}
	for _, p := range append([]string{root}, found.written...) {
		if err := c.addReached(p, by); err != nil {
			return err
		}
	}
	return nil
}

func (s *scanner) remarkOnTooMany(dir, why string, most int) {
	s.remark("%s (%s): it has more than %d files, too many to propose each; an archive or a git checkout may hold them", host.Quoted(dir), why, most)
}

// remarkOnNewInManagedTrees adds a remark about unmanaged files in the sites and applications that golem partly manages.
// They are not declared, because a command of the managing scroll may have written them.
func (c *drafter) remarkOnNewInManagedTrees() error {
	roots := map[string]bool{}
	for name := range c.managed.known {
		if root := treeRoot().FindString(name); root != "" && !slices.Contains(c.managed.trees, root) {
			roots[root] = true
		}
	}
	for _, root := range slices.Sorted(maps.Keys(roots)) {
		if c.reached[root] || slices.Contains(c.unexplored, root) || c.skips(root) {
			continue
		}
		budget := maxEntries
		found, err := c.survey(root, &budget)
		if err != nil {
			return err
		}
		files := slices.DeleteFunc(found.written, func(p string) bool {
			n, err := c.w.Look(p)
			return err == nil && n.Type != host.File
		})
		c.remarkOnUndeclared(root, files, "golem manages only other paths there")
	}
	return nil
}

// remarkOnDoubtful adds a remark for each site or application, listing the unreferenced files of unknown purpose.
func (c *drafter) remarkOnDoubtful() {
	for _, root := range slices.Sorted(maps.Keys(c.doubtful)) {
		c.remarkOnUndeclared(root, c.doubtful[root], "a program may write such files")
	}
}

// remarkOnUndeclared adds a remark that lists the files which are not declared, packaged or managed.
func (c *drafter) remarkOnUndeclared(root string, files []string, why string) {
	var names []string
	for _, p := range files {
		if !c.reached[p] && c.owner(p) == "" && !c.managed.has("file", p) {
			names = append(names, host.Quoted(strings.TrimPrefix(p, root+"/")))
		}
	}
	if len(names) > 0 {
		c.remark("%s in %s: %s; --include declares those that you wrote", firstOf(names, 10), host.Quoted(root), why)
	}
}
