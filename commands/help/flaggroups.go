package help

import (
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"
)

// dailyFlags lists the flags that the help of a command shows first. A command without an entry shows its own flags first.
var dailyFlags = map[string][]string{
	"golem":          {"on", "sudo", "var"},
	"golem plan":     {"target", "exclude", "verbose", "out", "drift", "on", "sudo"},
	"golem apply":    {"auto-approve", "target", "exclude", "verbose", "confirm-within", "on", "sudo"},
	"golem destroy":  {"auto-approve", "name", "target", "exclude", "on", "sudo"},
	"golem rollback": {"to", "name", "upgrade", "auto-approve", "on", "sudo"},
	"golem upgrade":  {"security", "auto-approve", "target", "exclude", "reboot", "on", "sudo"},
	"golem try":      {"name", "user", "live", "hcl", "auto-approve"},
	"golem exec":     {"on", "sudo", "timeout", "batch", "max-failures", "wait-for-input", "raw"},
}

// flagPurposes groups the other flags. A flag that is in no group appears under "OTHER OPTIONS".
var flagPurposes = []struct {
	heading string
	flags   []string
}{
	{"OPTIONS FOR THE OUTPUT", []string{"brief", "verbose", "quiet", "show-sensitive", "json", "markdown", "html", "detailed-exitcode", "no-color"}},
	{"OPTIONS FOR THE SCROLL", []string{"var", "var-file", "identity", "name", "target", "exclude", "destroy"}},
	{"OPTIONS FOR MANY HOSTS", []string{
		"on", "inventory", "sudo", "parallel", "batch", "max-failures", "rollback-all", "drain-last", "no-hooks", "reboot-timeout",
	}},
	{"OPTIONS FOR UPDATES AND DATA", []string{
		"upgrade", "security", "full", "autoremove-kernels", "pull", "reboot", "no-checkpoint", "data", "data-from",
	}},
	{"OPTIONS TO GUARD A RUN", []string{"confirm-within", "commit", "no-repeat", "again", "ff-only"}},
	{"OPTIONS FOR WHAT GOLEM INSPECTS", []string{"try", "no-cache", "no-observe"}},
	{"OPTIONS FOR THE JOURNAL AND IMAGES", []string{"state", "lock-timeout", "root", "for-image"}},
}

const flagGroupsTemplate = "{{range .FlagGroups}}\n\n{{.Heading}}:{{range .Flags}}\n   {{wrap .String 6}}{{end}}{{end}}"

// withFlagGroups replaces the lists of flags in one of the cli library's templates, which can only sort groups alphabetically.
func withFlagGroups(template string) string {
	lists := regexp.MustCompile(`(?s)\{\{if \.VisibleFlagCategories\}\}.*FlagTemplate" \.\}\}\{\{end\}\}`)
	return lists.ReplaceAllLiteralString(template, flagGroupsTemplate)
}

type flagGroup struct {
	Heading string
	Flags   []cli.Flag
}

// FlagGroups returns the command's daily flags, and then its other flags by purpose. Each flag appears once.
func (d templateCommand) FlagGroups() []flagGroup {
	own := d.VisibleFlags()
	rest := slices.Concat(own, relevantFlags(d.FullName(), d.VisiblePersistentFlags()))
	var groups []flagGroup
	take := func(heading string, names []string) {
		group := flagGroup{Heading: heading}
		for _, name := range names {
			if i := slices.IndexFunc(rest, func(f cli.Flag) bool { return f.Names()[0] == name }); i >= 0 {
				group.Flags = append(group.Flags, rest[i])
				rest = slices.Delete(rest, i, i+1)
			}
		}
		if len(group.Flags) > 0 {
			groups = append(groups, group)
		}
	}
	daily, isListed := dailyFlags[d.FullName()]
	if !isListed {
		daily = flagNames(own)
	}
	heading := "OPTIONS"
	if !strings.Contains(d.FullName(), " ") {
		heading = "GLOBAL OPTIONS"
	}
	take(heading, append(slices.Clone(daily), "help"))
	if d.IsShort() {
		return groups
	}
	for _, purpose := range flagPurposes {
		take(purpose.heading, purpose.flags)
	}
	take("OTHER OPTIONS", flagNames(rest))
	return groups
}

func flagNames(flags []cli.Flag) []string {
	names := make([]string, len(flags))
	for i, f := range flags {
		names[i] = f.Names()[0]
	}
	return names
}
