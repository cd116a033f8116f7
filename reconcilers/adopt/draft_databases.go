package adopt

import (
	"cmp"
	"slices"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/database"
)

// dbconfigName matches the name of a database or user that dbconfig-common created for a package.
var dbconfigName = pattern.Of(`^dbc_db(?:name|user)='([^'@]+)`)

// addDatabases declares the databases and their users, in the same section of the scroll as their server.
// If a server does not answer, it adds a remark for the user.
func (c *drafter) addDatabases() error {
	var ofPackages []string
	err := c.linesIn(func(line string) {
		if m := dbconfigName().FindStringSubmatch(line); m != nil {
			ofPackages = append(ofPackages, m[1])
		}
	}, "/etc/dbconfig-common")
	if err != nil {
		return err
	}
	for _, server := range [][2]string{{"mariadb", "/usr/sbin/mariadbd"}, {"postgresql", "/usr/bin/pg_ctlcluster"}} {
		pkg := c.owner(server[1])
		if pkg == "" {
			continue
		}
		all, err := database.List(c.ctx, c.w, server[0])
		if err != nil {
			c.remark("%v; golem adopt database NAME declares one", err)
		}
		for _, one := range all {
			if slices.Contains(ofPackages, one.Name) {
				c.remark("%s: its package creates it, with dbconfig-common", one.Key)
			} else if it := c.add(Proposal{one.Kind, string(one.Key), madeByHand}); it != nil {
				it.leaf = c.leafOfPackage(pkg)
				c.tidyDatabase(it, one, all)
			}
		}
	}
	return nil
}

// tidyDatabase sets a database user's password, and adds remarks about the grants and owners that cannot be declared.
func (c *drafter) tidyDatabase(it *item, one database.Listed, all []database.Listed) {
	args := argumentsOf(it.attrs)
	owner := cmp.Or(args.owner, "postgres")
	isOwner := func(user database.Listed) bool { return user.Kind != one.Kind && user.Name == owner }
	if owner != "postgres" && !slices.ContainsFunc(all, isOwner) {
		delete(it.attrs, "owner")
		c.remark("the owner of %s: the role %s cannot log in, and a declared user can", one.Key, host.Quoted(owner))
	}
	if one.HasOtherRights || one.Grants > len(args.grants) {
		c.remark("some rights of %s: grants cannot express them, so give them on a new host yourself", one.Key)
	}
	switch {
	case !one.HasPassword:
	case one.Hash == "":
		c.remark("the password of %s: golem does not know the form of its hash", one.Key)
	case !c.WithFiles:
		c.remark("the password of %s: %s", one.Key, keptByOut)
	default:
		it.expressions["password"] = c.use(it, one.Hash, variableName(it, one.Name+"_password_hash"), "The password of "+string(one.Key)+", or its hash.")
	}
}
