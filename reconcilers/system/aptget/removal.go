package aptget

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/system/dpkg"
)

// withoutLists holds options that make apt skip the repositories' package lists and read only dpkg's status file.
// That is faster: the status file has some hundred packages, and Debian's lists have 60,000.
var withoutLists = append([]string{
	"-o", "Dir::Etc::sourcelist=/dev/null", "-o", "Dir::Etc::sourceparts=/dev/null",
	"-o", "APT::Default-Release=", // apt refuses a release that no list has
}, withoutCaches...)

// SimulateRemoval returns the actions that apt would take to remove the given packages. It first tries without the
// repositories' package lists, which is faster.
func (c Client) SimulateRemoval(db *dpkg.Database, options, resources []string) ([]Action, error) {
	if actions, ok := c.removesOnly(db, options, resources); ok {
		return actions, nil
	}
	return c.Simulate(db, slices.Concat(options, []string{NoRecommends}, removals(resources))...)
}

// removesOnly simulates a removal without package lists, and reports whether apt removes exactly the given packages. If
// so, no dependency breaks and the lists are irrelevant. Otherwise apt may need them to install an alternative.
func (c Client) removesOnly(db *dpkg.Database, options, resources []string) ([]Action, bool) {
	args := slices.Concat(withoutLists, options, removals(resources))
	actions, err := c.KeptSimulation(strings.Join(args, "\x00"), func() ([]Action, error) { return c.Simulate(db, args...) })
	isOther := func(a Action) bool { return a.Version != "" || !slices.Contains(resources, a.Resource) }
	return actions, err == nil && len(actions) == len(resources) && !slices.ContainsFunc(actions, isOther)
}

// removals returns the arguments with which "apt-get install" removes packages, sorted.
func removals(resources []string) []string {
	var args []string
	for _, resource := range slices.Sorted(slices.Values(resources)) {
		args = append(args, resource+"-")
	}
	return args
}

// Remove removes packages, and leaves their configuration.
func (c Client) Remove(flags, resources []string) error {
	return c.remove(resources, slices.Concat(flags, []string{"install"}, removals(resources)))
}

// Purge removes packages with their configuration.
func (c Client) Purge(flags, resources []string) error {
	return c.remove(resources, slices.Concat(flags, []string{"purge"}, resources))
}

func (c Client) remove(resources, args []string) error {
	removal := func(args []string) host.Command {
		cmd := c.transaction(args)
		if cmd.Description = fmt.Sprintf("removing %d packages", len(resources)); len(resources) == 1 {
			cmd.Description = "removing " + resources[0]
		}
		return cmd
	}
	if c.needsNoLists(resources) {
		err := c.whyFailed(c.run(removal(slices.Concat(withoutLists, args))))
		if !errors.As(err, new(*LockedError)) {
			return err
		}
		// Another program is changing the packages, so the simulation no longer holds.
	}
	return c.whyFailed(c.runWhenUnlocked(removal(args)))
}

// needsNoLists reports whether a removal would have the same result without apt's package lists. In doubt, it returns false.
func (c Client) needsNoLists(resources []string) bool {
	db, err := ReadDpkg(c.ctx, c.w.Host)
	if err != nil || len(db.Unfinished()) > 0 {
		return false
	}
	// apt's simulation never lists packages of which only configuration files remain, so leave those out. Simulate even if
	// that leaves no package: without its package lists, apt fails while dpkg has any package flagged for reinstallation.
	present := slices.DeleteFunc(slices.Clone(resources), func(resource string) bool {
		return db.State(resource).Status == dpkg.ConfigFiles
	})
	_, ok := c.removesOnly(db, nil, present)
	return ok
}
