package adopt

import (
	"bytes"
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/scrolls/pattern"
)

var (
	// reference is a path in a text. The first group says that output goes there.
	reference = pattern.Of(`(?m)(?:(>>? *["']?|=append:|=file:|=truncate:)|^|[\s"'=:(,@!+|-])(/(?:etc|opt|srv|var|usr/local|home|root|data)/[\pL\d_.@+/-]*[\pL\d_])`)
	// treeRoot is the directory of one application or site.
	treeRoot = pattern.Of(`^/(opt|srv|var/www)/[^/]+`)
	// dataName is a file or directory that programs write as they run. A scroll that declared it would overwrite their work.
	dataName = pattern.Of(`(^|/)(data|db|logs?|uploads?|caches?|te?mp|backups?|sessions?|storage|spool|state|run|__pycache__|\.git)$|` +
		`\.(log(\.\d+)?(\.gz)?|out|pid|lock|sock|db|sqlite3?|rdb|aof|dump|state|pyc)(-wal|-shm|-journal)?$`)
	// authored is a file that people write, by its name: code, a part of a site, or settings.
	authored = pattern.Of(`(?i)\.(sh|bash|py|[cm]?js|[jt]sx?|rb|ru|php|p[lm]|lua|awk|go|[ch]|[jw]ar|dll|so|wasm|` +
		`html?|s?css|map|md|tm?pl|j2|erb|ejs|twig|svg|png|jpe?g|gif|webp|ico|woff2?|ttf|` +
		`conf|cfg|cnf|ini|toml|ya?ml|properties|htaccess|service|socket|timer)$|[./]env(ironment|\.\w+)?$|` +
		`(config|settings)[^/]*$|/(requirements\.txt|robots\.txt|(package(-lock)?|composer)\.json|(caddy|docker|gem|make|proc)file)$`)
	// libraries are directories that a package manager fills.
	libraries = pattern.Of(`/(\.?venv|node_modules|vendor|site-packages)(/|$)`)
	stateDir  = pattern.Of(`^/var/lib/[^/]+`)
	volatile  = pattern.Of(`^/var/(run|lock|tmp|spool/cron)(/|$)`)
)

// references returns the paths that an item names, and which of them get output.
func (it *item) references() (all []string, written map[string]bool) {
	var text strings.Builder
	switch {
	case it.is("link") && it.attrs["target"] != nil:
		target := fmt.Sprint(it.attrs["target"])
		if !path.IsAbs(target) {
			target = path.Join(path.Dir(it.path()), target)
		}
		text.WriteString(target)
	case it.is("container"):
		fmt.Fprint(&text, it.attrs["mounts"])
	case it.content == nil || bytes.IndexByte(it.content.data, 0) >= 0:
	case len(it.content.edits) > 0:
		for _, e := range it.content.edits {
			if e.Attrs["ensure"] == nil {
				fmt.Fprintln(&text, e.Attrs["value"], e.Attrs["line"])
			}
		}
	default:
		for line := range strings.Lines(string(it.content.data)) {
			if !strings.HasPrefix(strings.TrimSpace(line), "#") {
				text.WriteString(line)
			}
		}
	}
	written = map[string]bool{}
	for _, m := range reference().FindAllStringSubmatch(text.String(), -1) {
		p := path.Clean(m[2])
		all, written[p] = append(all, p), written[p] || m[1] != ""
	}
	return all, written
}

// followReferences gives each file to the first leaf that names it, and adds the sites, programs and directories outside of /etc that
// the leaves name.
func (c *composer) followReferences() error {
	followed := map[*item]bool{}
	outputs := map[string]bool{}
	for _, assign := range []func(*item) *leaf{
		func(*item) *leaf { return nil },
		func(it *item) *leaf { return c.leafByName(it.path()) },
		func(*item) *leaf { return c.leaf(filesLeaf) },
	} {
		for _, it := range c.items {
			if it.leaf == nil && !it.is("apt") {
				it.leaf = assign(it)
			}
		}
		for it := c.nextToFollow(followed); it != nil; it = c.nextToFollow(followed) {
			followed[it] = true
			all, written := it.references()
			for _, p := range all {
				outputs[p] = outputs[p] || written[p]
				if err := c.follow(p, it.leaf); err != nil {
					return err
				}
			}
		}
	}
	if err := c.addSites(); err != nil {
		return err
	}
	c.items = slices.DeleteFunc(c.items, func(it *item) bool {
		if it.content == nil || !outputs[it.path()] {
			return false
		}
		if c.reached[it.path()] {
			c.noteWritten(it.path())
			return true
		}
		if it.content.shipped == nil { // a setting, which its reader needs from the start
			it.attrs["overwrite"], it.why = false, it.why+"; a job or a script writes it"
		}
		return false
	})
	for _, p := range c.unexplored {
		if !c.reached[p] {
			c.noteUnexplored(p)
		}
	}
	c.addClosedDirectories()
	c.liftDirectories()
	return nil
}

// nextToFollow returns an item of the earliest leaf whose references are not followed yet; nil for none.
func (c *composer) nextToFollow(followed map[*item]bool) (next *item) {
	for _, it := range c.items {
		if it.leaf == nil || followed[it] || it.leaf.rank == aptRank || it.leaf.rank == machineRank {
			continue
		}
		if next == nil || compareLeaves(it.leaf, next.leaf) < 0 {
			next = it
		}
	}
	return next
}

// follow declares a path that a leaf names, unless a package has it.
func (c *composer) follow(p string, by *leaf) error {
	if by.rank < programRank { // the users and packages that the path may need come later
		by = c.leaf(filesLeaf)
	}
	var err error
	switch root := treeRoot().FindString(p); {
	case localBase().MatchString(p) || volatile().MatchString(p) || (c.owner(p) != "" && root == "") || c.owner(stateDir().FindString(p)) != "":
		return nil
	case host.Beneath(p, "/etc") || host.Beneath(p, "/usr/local"): // the scan has been there
	case root != "":
		err = c.addTree(root, by)
		if err == nil {
			err = c.addPath(p, by)
		}
	default:
		err = c.addPath(p, by)
	}
	for _, it := range c.items {
		isNamed := it.path() == p || host.Beneath(it.path(), p) || (it.is("git") && host.Beneath(p, it.path()))
		if it.leaf == nil && isNamed {
			it.leaf = by
		}
	}
	return err
}

// addSites declares the pages that a web server's shipped site serves, and names the other directories beside them.
func (c *composer) addSites() error {
	const www, shipped = "/var/www", "/var/www/html"
	servers := []string{"nginx-common", "nginx", "apache2", "lighttpd"}
	server := slices.IndexFunc(servers, func(pkg string) bool { return c.dpkg.State(pkg).Installed() })
	names, err := c.names(www)
	for _, name := range names {
		switch p := path.Join(www, name); {
		case c.reached[p] || c.managed.has("directory", p):
		case p == shipped && server >= 0:
			if err := c.addTree(p, c.leafOfPackage(servers[server])); err != nil {
				return err
			}
		case c.owner(p) == "":
			c.noteUnexplored(p)
		}
	}
	return err
}

// addTree declares the directory of an application or a site with its files, unless they are too many or a checkout.
func (c *composer) addTree(root string, by *leaf) error {
	const most = 100
	isOthers := c.owner(root) != "" && !host.Beneath(root, "/var/www")
	if c.reached[root] || isOthers {
		return nil
	}
	if c.find("git", root) != nil || dataName().MatchString(root) {
		c.crowded[root] = c.find("git", root) != nil
		return nil
	}
	c.proposals = nil
	if c.proposeParts(root, usedBy(by)) {
		c.reached[root], c.crowded[root] = true, true
		c.addFor(by, c.proposals[0])
		return nil
	}
	var found []string
	if err := c.list(root, &found, most); err != nil {
		return err
	}
	if len(found) > most {
		c.note("%s (%s): it has more than %d files, too many to propose each; an archive or a git checkout may hold them", host.Quoted(root), usedBy(by), most)
		found = []string{root}
	}
	for _, p := range found {
		if err := c.addReached(p, by); err != nil {
			return err
		}
	}
	return nil
}

// list appends a path and all beneath it, except the contents of data directories. It stops when it has more than most.
func (c *composer) list(p string, found *[]string, most int) error {
	*found = append(*found, p)
	if dataName().MatchString(p) || libraries().MatchString(p) {
		return nil
	}
	names, err := c.names(p)
	for _, name := range names {
		if len(*found) > most {
			break
		}
		if err := c.list(path.Join(p, name), found, most); err != nil {
			return err
		}
	}
	return err
}

// addPath declares one path that a leaf names, and the directories of no package that lead to it.
func (c *composer) addPath(p string, by *leaf) error {
	if c.crowded[treeRoot().FindString(p)] { // a checkout has it
		return nil
	}
	way := append([]string{p}, host.Ancestors(p)...)
	for _, at := range slices.Backward(way) {
		n, err := c.w.Look(at)
		if err != nil {
			c.note("%v", err)
			return nil
		}
		if isHome := path.Dir(at) == "/home" || at == "/var/www"; !isHome && !host.Protected[at] {
			if err := c.addReached(at, by); err != nil {
				return err
			}
		}
		if n.Type != host.Dir {
			return nil
		}
	}
	names, err := c.names(p)
	isLeftOut := func(name string) bool { return !c.reached[path.Join(p, name)] }
	if it := c.find("directory", p); it != nil && slices.ContainsFunc(names, isLeftOut) && !dataName().MatchString(p) {
		it.why = usedBy(by) + "; not all of its contents are declared"
	}
	return err
}

// addReached declares a path outside of /etc once. It notes a file that looks like data.
func (c *composer) addReached(p string, by *leaf) error {
	if c.reached[p] {
		return nil
	}
	c.reached[p] = true
	n, err := c.w.Look(p)
	if err != nil || c.owner(p) != "" {
		return err
	}
	if (n.Type == host.Dir && isPlain(n) && c.namedInScript(p)) || (n.Type != host.Dir && c.writtenByScript(p, n)) {
		return nil
	}
	why := usedBy(by)
	isState := host.Beneath(p, "/var") && !host.Beneath(p, "/var/www")
	isData := n.Mode&0o111 == 0 && (isState || slices.ContainsFunc(append(host.Ancestors(p), p), dataName().MatchString))
	switch {
	case libraries().MatchString(path.Dir(p)):
	case libraries().MatchString(p):
		c.note("%s: by its name it holds libraries; install them with a command", host.Quoted(p))
	case n.Type == host.Dir:
		c.addFor(by, Proposal{"directory", p, why})
		if names, _ := c.names(p); len(names) > 0 && dataName().MatchString(p) { // addPath reports a directory that cannot be read
			c.note("the files in %s: by its name it holds data", host.Quoted(p))
		}
	case n.Type == host.Link:
		c.addFor(by, Proposal{"link", p, why})
	case n.Type != host.File || host.Beneath(p, "/var/log"):
	case isData:
		c.noteWritten(p)
	default:
		c.addReachedFile(p, n, by)
	}
	return nil
}

// addReachedFile declares a file outside of /etc. One that may be data is only written where it is missing.
func (c *composer) addReachedFile(p string, n host.Node, by *leaf) {
	it := c.add(Proposal{"file", p, usedBy(by)})
	if it == nil {
		return
	}
	it.leaf = by
	isProgram := n.Mode&0o111 != 0 && (path.Ext(p) == "" || c.isCompiled(p)) // chmod -R makes data executable, too
	if it.content != nil && !isProgram && !authored().MatchString(p) && !bytes.HasPrefix(it.content.data, []byte("#!")) {
		it.attrs["overwrite"] = false
		it.why += "; it may be data: delete overwrite to manage its content"
	}
}

func usedBy(l *leaf) string {
	if l.rank == filesRank {
		return "another file names it"
	}
	return l.name + " uses it"
}

func (c *composer) noteWritten(p string) {
	c.note("%s: a program seems to write it, and golem would undo that", host.Quoted(p))
}

func (c *composer) addFor(l *leaf, p Proposal) {
	if it := c.add(p); it != nil {
		it.leaf = l
	}
}

// liftDirectories moves a directory of no package to the first leaf that has something in it.
func (c *composer) liftDirectories() {
	for _, dir := range c.items {
		if !dir.is("directory") || c.owner(dir.path()) != "" {
			continue
		}
		var first *leaf
		for _, it := range c.items {
			if host.Beneath(it.path(), dir.path()) && (first == nil || compareLeaves(it.leaf, first) < 0) {
				first = it.leaf
			}
		}
		if first != nil && (dir.leaf.rank == filesRank || compareLeaves(first, dir.leaf) < 0) {
			dir.leaf = first
		}
	}
}
