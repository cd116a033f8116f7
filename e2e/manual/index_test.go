package manual

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

func TestTheIndexListsEveryPage(t *testing.T) {
	index := harness.ReadPage(t, "../../docs/README.md")
	for _, page := range pages(t) {
		dir, name := filepath.Dir(page), strings.TrimPrefix(page, "../../docs/")
		needsRow := (dir == "../../docs" && name != "README.md") || dir == "../../docs/reference" || dir == "../../docs/modules"
		if needsRow && !strings.Contains(index, "]("+name+")") {
			t.Errorf("docs/README.md has no link to %s", name)
		}
	}
}

func TestTheIndexHasThreeParts(t *testing.T) {
	parts := regexp.MustCompile(`(?m)^## .*`).FindAllString(harness.ReadPage(t, "../../docs/README.md"), -1)
	if want := []string{"## Guides", "## Reference", "## For contributors"}; !slices.Equal(parts, want) {
		t.Errorf("the index has the parts %q, want %q", parts, want)
	}
}

// The first link leads to the index. The second has the task's words, and leads to the very section that has the answer.
func TestEverydayTasksAreWithinTwoLinksOfTheREADME(t *testing.T) {
	harness.Says(t, harness.ReadPage(t, "../../README.md"), "](docs/README.md)")
	index := harness.ReadPage(t, "../../docs/README.md")
	for task, answer := range map[string]string{
		"Stop the timer for tonight":                       "golem pause --for",
		"Undo a bad release":                               "golem rollback",
		"Find out why a run failed":                        "golem show",
		"Restore last night's dump":                        "golem-postgresql-restore",
		"Restore an edit that golem overwrote":             "golem backups restore",
		"Install security updates":                         "--security",
		"Change the firewall without locking yourself out": "--confirm-within",
		"Lock out a colleague who has left":                "from `admins` to `leavers`",
		"Change an API token":                              "golem vars edit",
		"Add a host to the fleet":                          `host "web3" {`,
		"Run a command on all hosts":                       "exec -- df -h",
		"Reach hosts through a jump host":                  "ProxyJump",
		"Give sudo its password":                           "GOLEM_SUDO_PASSWORD",
		"Put a host into several groups":                   "the later one in its `groups` wins",
		"Take the list of hosts from a cloud":              "ansible-inventory",
		"Hear of a failed run":                             "on_failure =",
		"Run a job every night":                            "schedule =",
		"Keep a fix that was made by hand":                 "--print-only",
		"Read or change a generated password":              "golem secret",
		"Hold a package at its version":                    "hold = true",
		"See who changed what":                             "Lists the revisions",
		"Stop managing a file, and keep it":                "Delete its block",
		"Rename a scroll":                                  "another name",
		"Shrink the journal":                               "--keep",
	} {
		t.Run(task, func(t *testing.T) {
			link := regexp.MustCompile(`\[` + regexp.QuoteMeta(task) + `\]\(([^)#]+)(#[^)]+)?\)`).FindStringSubmatch(index)
			if link == nil {
				t.Fatal("docs/README.md has no such link")
			}
			harness.Says(t, sectionAt(harness.ReadPage(t, "../../docs/"+link[1]), link[2]), answer)
		})
	}
}

// sectionAt returns the section of a page that has this anchor, or the whole page for an empty anchor.
func sectionAt(page, anchor string) string {
	if anchor == "" {
		return page
	}
	for section := range strings.SplitSeq(page, "\n## ") {
		if slices.Contains(anchors("## "+section), anchor) {
			return section
		}
	}
	return ""
}
