package adopt

import (
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/system/passwd"
)

const byInclude = "--include names it"

// addIncluded declares the paths given with --include, even those that look like a program's output, such as uploads.
func (c *drafter) addIncluded() error {
	const most = 1000
	for _, root := range c.scope.include {
		if c.skips(root) {
			continue
		}
		if host.Protected[root] || (systemTree().MatchString(root) && !host.Beneath(root, "/usr")) {
			c.remark("%s (%s): it belongs to the system; include the paths that you wrote", host.Quoted(root), byInclude)
			continue
		}
		if slices.Contains(passwd.AllFiles, root) {
			c.remark("%s (%s): an apply would undo later changes of accounts; golem adopt user NAME declares one", root, byInclude)
			continue
		}
		found, err := c.list(root, most)
		switch {
		case err != nil:
			c.remark("%s (%s): %v", host.Quoted(root), byInclude, err)
		case !c.exists(root):
			c.remark("%s (%s): there is no such path, or it lies behind a link of another user", host.Quoted(root), byInclude)
		case len(found) > most:
			c.remarkOnTooMany(root, byInclude, most)
		default:
			if err := c.include(found); err != nil {
				return err
			}
		}
	}
	return nil
}

// include declares the paths that belong to no package and are not declared yet. It skips the files of a git checkout.
func (c *drafter) include(all []string) error {
	for _, p := range all {
		n, err := c.w.Look(p)
		if err != nil {
			return err
		}
		hasIt := func(it *item) bool {
			isInCheckout := it.is("git") && host.Beneath(p, it.path())
			return it.path() == p || (isInCheckout && p != all[0])
		}
		enablesUnit := n.Type == host.Link && unitLinks().MatchString(p)
		if c.owner(p) != "" || enablesUnit || slices.ContainsFunc(c.items, hasIt) {
			continue
		}
		c.reached[p], c.included[p] = true, true
		c.remarks = slices.DeleteFunc(c.remarks, func(remark string) bool { // drop the remark that the path is left out
			return strings.HasPrefix(remark, host.Quoted(p)+" (") || strings.HasPrefix(remark, host.Quoted(p)+": ")
		})
		c.proposals = nil
		switch {
		case n.Type == host.Link:
			c.propose("link", p, byInclude)
		case c.proposeParts(p, byInclude):
		case n.Type == host.Dir:
			c.propose("directory", p, byInclude)
		default:
			c.propose("file", p, byInclude)
		}
		for _, proposal := range c.proposals {
			if c.find(proposal.Kind, proposal.ID) == nil {
				c.add(proposal)
			}
		}
	}
	return nil
}
