package adopt

import (
	"path"
	"slices"

	"golem/internal/pattern"
	"golem/reconcilers/host"
)

var (
	stateDir = pattern.Of(`^/var/lib/[^/]+`)
	volatile = pattern.Of(`^/var/(run|lock|tmp|spool/cron)(/|$)`)
	// systemTree matches the directories of packages and of the kernel. Callers make an exception for /usr/local.
	systemTree = pattern.Of(`^/(s?bin|boot|dev|lib\w*|nix|proc|run|snap|sys|tmp|usr)(/|$)`)
	// credential matches certificates, keys and password files. A server needs them to start, so they matter even in a
	// directory whose other files are left out of the scroll.
	credential = pattern.Of(`\.(pem|crt|key)$|passw`)
)

// mailName is the file that a mail server's maintainer script writes from a debconf answer.
const mailName = "/etc/mailname"

// followReferences searches the declared files for paths. A file that has no section of the scroll yet joins the first
// section that mentions it. Mentioned sites, programs and directories outside /etc are declared too.
func (c *drafter) followReferences() error {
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
			all, written := c.references(it)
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
		if it.content == nil || !outputs[it.path()] || c.included[it.path()] {
			return false
		}
		if c.reached[it.path()] {
			c.remarkOnWritten(it.path())
			return true
		}
		if it.content.shipped == nil { // a job writes this file but may need it to exist: create it, and never overwrite it
			it.attrs["overwrite"], it.why = false, it.why+"; a job or a script writes it"
		}
		return false
	})
	for _, p := range c.unexplored {
		if !c.reached[p] {
			c.remarkOnUnexplored(p)
		}
	}
	c.remarkOnDoubtful()
	c.remarkOnBehindLinks()
	c.addClosedDirectories()
	c.liftDirectories()
	return c.remarkOnNewInManagedTrees()
}

// nextToFollow returns the next glyph to search for mentioned paths, or nil. Earlier sections of the scroll come first.
func (c *drafter) nextToFollow(followed map[*item]bool) (next *item) {
	for _, it := range c.items {
		hasReferences := it.leaf != nil && it.leaf.rank != aptRank && it.leaf.rank != machineRank
		if !hasReferences || followed[it] {
			continue
		}
		if next == nil || compareLeaves(it.leaf, next.leaf) < 0 {
			next = it
		}
	}
	return next
}

// follow declares a path that is mentioned in the given section of the scroll, unless the path belongs to a package or
// to the system.
func (c *drafter) follow(p string, by *leaf) error {
	if by.rank < programRank { // this section runs too early: the path may need users and packages that come later
		by = c.leaf(filesLeaf)
	}
	var err error
	root := treeRoot().FindString(p)
	isInSystemTree := systemTree().MatchString(p) && !host.Beneath(p, "/usr/local")
	isSystems := isInSystemTree || localBase().MatchString(p) || volatile().MatchString(p)
	isPackaged := (c.owner(p) != "" && root == "") || c.owner(stateDir().FindString(p)) != ""
	switch {
	case isSystems || c.skips(p) || isPackaged:
		return nil
	case p == mailName && !c.reached[p] && c.exists(p):
		c.reached[p] = true
		c.items = slices.DeleteFunc(c.items, func(it *item) bool { return it.path() == p }) // drop the earlier glyph; it is added again below
		c.addFor(by, Proposal{"file", p, usedBy(by)})
	case host.Beneath(p, "/etc") || host.Beneath(p, "/usr/local"): // already scanned
	case root != "":
		err = c.addTree(root, by)
		if err == nil {
			err = c.addPath(p, by)
		}
	default:
		err = c.addPath(p, by)
	}
	for _, it := range c.items {
		isEnclosingCheckout := it.is("git") && host.Beneath(p, it.path())
		isNamed := it.path() == p || host.Beneath(it.path(), p) || isEnclosingCheckout
		isInTree := root != "" && treeRoot().FindString(it.path()) == root
		if it.leaf == nil && (isNamed || isInTree) {
			it.leaf = by
		}
	}
	return err
}

// addSites declares /var/www/html if a web server is installed, and adds a remark for each unreferenced path in /var/www.
func (c *drafter) addSites() error {
	const www, shipped = "/var/www", "/var/www/html"
	if c.skips(www) {
		return nil
	}
	servers := []string{"nginx-common", "nginx", "apache2", "lighttpd"}
	server := slices.IndexFunc(servers, func(pkg string) bool { return c.dpkg.State(pkg).Installed() })
	names, err := c.names(www)
	for _, name := range names {
		switch p := path.Join(www, name); {
		case c.reached[p] || c.managed.has("directory", p) || c.skips(p):
		case p == shipped && server >= 0:
			if err := c.addTree(p, c.leafOfPackage(servers[server])); err != nil {
				return err
			}
		case c.owner(p) == "":
			c.remarkOnUnexplored(p)
		}
	}
	return err
}

// addPath declares a referenced path, and its parent directories that belong to no package.
func (c *drafter) addPath(p string, by *leaf) error {
	if c.crowded[treeRoot().FindString(p)] { // the path is in a git checkout
		return nil
	}
	way := append([]string{p}, host.Ancestors(p)...)
	for _, at := range slices.Backward(way) {
		n, err := c.w.Look(at)
		if err != nil {
			c.remark("%v", err)
			return nil
		}
		if isHome := path.Dir(at) == "/home" || at == "/var/www"; !isHome && !host.Protected[at] {
			if err := c.addReached(at, by); err != nil {
				return err
			}
		}
		if n.Type == host.Link && at != p {
			c.behindLinks[p] = by
		}
		if n.Type != host.Dir || c.stores[at] {
			return nil
		}
	}
	names, err := c.firstNames(p)
	isLeftOut := func(name string) bool { return !c.reached[path.Join(p, name)] }
	if it := c.find("directory", p); it != nil && slices.ContainsFunc(names, isLeftOut) && !c.isInDataDir(p) {
		it.why = usedBy(by) + "; not all of its contents are declared"
		if !treeRoot().MatchString(p) && !host.Beneath(p, "/var/log") {
			c.remark("the files in %s, unless a setting names them; --include declares them", host.Quoted(p))
		}
	}
	return err
}

// addReached declares a mentioned path outside /etc, unless it was visited before. A file that a program seems to write,
// like a log, is only reported in a remark.
func (c *drafter) addReached(p string, by *leaf) error {
	if c.reached[p] {
		return nil
	}
	c.reached[p] = true
	n, err := c.w.Look(p)
	if err != nil || c.owner(p) != "" {
		return err
	}
	isScriptsDir := n.Type == host.Dir && isPlain(n) && c.namedInScript(p)
	isScriptsFile := n.Type != host.Dir && c.writtenByScript(p, n)
	if isScriptsDir || isScriptsFile {
		return nil
	}
	switch {
	case libraries().MatchString(path.Dir(p)):
	case libraries().MatchString(p):
		c.remark("%s: by its name it holds libraries; install them with a command", host.Quoted(p))
	case n.Type == host.Dir:
		return c.addReachedDirectory(p, by)
	case n.Type == host.Link && (c.isInDataDir(path.Dir(p)) || path.Base(p) == "current"): // each deployment moves that link
		c.remarkOnWritten(p)
	case n.Type == host.Link:
		c.addFor(by, Proposal{"link", p, usedBy(by)})
	case n.Type == host.File && !host.Beneath(p, "/var/log"):
		c.addReachedFile(p, n, by)
	}
	return nil
}

// isInDataDir reports whether p is at or below a directory whose files the scroll omits because a program writes them.
func (c *drafter) isInDataDir(p string) bool {
	return slices.ContainsFunc(append(host.Ancestors(p), p), func(dir string) bool { return c.dataDirs[dir] != "" })
}

// addReachedDirectory declares a mentioned directory outside /etc. It skips directories whose files are only valid together,
// like a git repository. If the directory's files are left out of the scroll, a remark explains why.
func (c *drafter) addReachedDirectory(p string, by *leaf) error {
	names, err := c.firstNames(p)
	if err != nil {
		return err
	}
	if store := storeOf(names); store != "" {
		c.stores[p] = true
		c.remarkOnStore(p, store)
		return nil
	}
	c.addFor(by, Proposal{"directory", p, usedBy(by)})
	if c.dataDirs[p] == "" && len(names) > 0 {
		c.dataDirs[p] = whyDataByNames(p, names)
	}
	c.remarkOnDataDir(p)
	return nil
}

func (c *drafter) remarkOnDataDir(p string) {
	if why := c.dataDirs[p]; why != "" && !c.isInDataDir(path.Dir(p)) {
		c.remark("the files in %s: %s", host.Quoted(p), why)
	}
}

// addReachedFile declares a mentioned file outside /etc, unless it looks like a program's output. A file of unknown purpose
// gets overwrite = false: a fresh host needs it because a setting refers to it, but a program may change it later.
func (c *drafter) addReachedFile(p string, n host.Node, by *leaf) {
	class := c.classOf(p, n)
	isProgram := n.Mode&0o111 != 0 && (class == codeFile || path.Ext(p) == "")
	isState := host.Beneath(p, "/var") && !host.Beneath(p, "/var/www")
	hasDataName := slices.ContainsFunc(append(host.Ancestors(p), p), dataName().MatchString)
	isNeeded := class == settingsFile || class == codeFile || credential().MatchString(p)
	isAmongData := c.isInDataDir(p) && !isNeeded
	looksLikeData := !isProgram && (isState || hasDataName)
	if isAmongData || looksLikeData {
		c.remarkOnWritten(p)
		return
	}
	it := c.add(Proposal{"file", p, usedBy(by)})
	if it == nil {
		return
	}
	it.leaf = by
	if it.content != nil && !isProgram && class == doubtfulFile {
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

func (c *drafter) remarkOnWritten(p string) {
	c.remark("%s: a program seems to write it, and golem would undo that", host.Quoted(p))
}

func (c *drafter) addFor(l *leaf, p Proposal) {
	if it := c.add(p); it != nil {
		it.leaf = l
	}
}

// liftDirectories moves each directory that no package ships to the first section of the scroll with a path inside it, so
// that the directory is created before its contents.
func (c *drafter) liftDirectories() {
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
