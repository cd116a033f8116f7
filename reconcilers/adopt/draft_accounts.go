package adopt

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
)

// firstHumanID is the lowest UID or GID of a regular account. System accounts are below it.
const firstHumanID = 1000

// tidyAccounts reduces each user and group to the arguments that a person would write. A system account loses its
// ID, because a package may have taken that ID on another host.
func (c *drafter) tidyAccounts() error {
	all, err := passwd.Read(c.w)
	if err != nil {
		return err
	}
	known, err := c.knownAccounts()
	if err != nil {
		return err
	}
	for _, it := range slices.Clone(c.items) {
		if !it.is("user", "group") {
			continue
		}
		attr := map[string]string{"user": "uid", "group": "gid"}[it.kind.Name]
		id, _ := strconv.Atoi(fmt.Sprint(it.attrs[attr])) // Adopt wrote a number
		isSystem := id < firstHumanID
		if it.why != madeByHand {
			it.attrs = port.Without(it.attrs, "uid", "comment", "group")
			for attr, field := range map[string]int{"home": passwd.PasswdHome, "shell": passwd.PasswdShell} {
				if it.attrs[attr] == passwd.Field(known.users[it.name()], field) {
					delete(it.attrs, attr)
				}
			}
			continue
		}
		if isSystem && id > 0 {
			delete(it.attrs, attr)
			it.attrs["system"] = true
		}
		if it.is("user") {
			c.tidyUser(it, isSystem)
			shadow, _ := all.Line(passwd.ShadowFile, it.name())
			c.addPassword(it, strings.TrimLeft(passwd.Field(shadow, passwd.ShadowHash), "!"))
		}
	}
	return nil
}

// tidyUser removes a user's home argument if it is the default. For a system user it declares the home as a separate
// directory, so that the draft has the home's owner and mode.
func (c *drafter) tidyUser(it *item, isSystem bool) {
	home := argumentsOf(it.attrs).home
	if c.skips(home) {
		return
	}
	n, err := c.w.Look(home)
	hasHome := err == nil && n.Type == host.Dir
	hasOwnHome := hasHome && c.owner(home) == "" && !host.Protected[home]
	switch {
	case !isSystem && home == "/home/"+it.name(), isSystem && home == "/nonexistent":
		delete(it.attrs, "home")
	case isSystem && hasOwnHome && c.find("directory", home) == nil:
		if !treeRoot().MatchString(home) {
			c.reached[home] = true
			c.addFor(it.leaf, Proposal{"directory", home, "the home of " + it.name()})
		}
	}
	if units := path.Join(home, ".config/systemd/user"); hasHome && c.exists(units) {
		c.remark("%s: the own units of %s; golem adopt service UNIT:%s declares one", host.Quoted(units), it.name(), it.name())
	}
}

// addPassword sets a user's password to a sensitive variable that holds the hash.
func (c *drafter) addPassword(it *item, hash string) {
	switch {
	case !strings.HasPrefix(hash, "$"):
	case !c.WithFiles:
		c.remark("the password of %s: %s", it.name(), keptByOut)
	default:
		it.why += "; delete password if the user may change it"
		it.expressions["password"] = c.use(it, hash, it.name()+"_password_hash", "The hash of the password of "+it.name()+".")
	}
}
