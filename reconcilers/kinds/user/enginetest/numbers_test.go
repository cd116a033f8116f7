package enginetest

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

// The numbers for login.defs are those that groupadd and useradd of Debian 12 pick.
func TestANewGroupsNumberFollowsLoginDefsAndIsNoNetworkGroups(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root gives files to others")
	}
	const high = "GID_MIN 5000\nSYS_GID_MAX 499\n"
	for name, c := range map[string]struct {
		loginDefs, networkGID string
		kind                  string
		attrs                 scrolls.Attrs
		want                  string
	}{
		"a group above GID_MIN":            {loginDefs: high, kind: "group", want: "5000"},
		"a system group below SYS_GID_MAX": {loginDefs: high, kind: "group", attrs: scrolls.Attrs{"system": true}, want: "499"},
		"a group ignores UID_MIN":          {loginDefs: "UID_MIN 3000\n", kind: "group", want: "1000"},
		"a user's group above GID_MIN":     {loginDefs: high, kind: "user", want: "5000"},
		"a declared uid is the gid":        {loginDefs: high, kind: "user", attrs: scrolls.Attrs{"uid": 1500}, want: "1500"},
		"a group beside the network's":     {networkGID: "1000", kind: "group", want: "1001"},
		"a user beside the network's":      {networkGID: "1000", kind: "user", want: "1001"},
		"a declared uid is a network gid":  {networkGID: "1500", kind: "user", attrs: scrolls.Attrs{"uid": 1500}, want: "1000"},
	} {
		t.Run(name, func(t *testing.T) {
			h := applytest.NewUserHost(t)
			defer h.Remove()
			h.WriteFile(t, "/etc/login.defs", c.loginDefs)
			h.Arrange = func(opened *host.Host) {
				laws.Programs(opened, func(run host.Command) (fake.Answer, bool, error) {
					if slices.Equal(run.Argv, []string{"getent", "--", "group", c.networkGID}) {
						return fake.Answer{Out: "staff:*:" + c.networkGID + ":\n"}, true, nil
					}
					return h.Accounts.Run(run.Argv...)
				})
			}
			attrs := scrolls.Attrs{"name": "new"}
			maps.Copy(attrs, c.attrs)
			h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("accounts", applytest.Glyph(c.kind, attrs))))
			if groups := h.ReadFile(t, "/etc/group"); !strings.Contains(groups, "\nnew:x:"+c.want+":") {
				t.Errorf("want the gid %s, but /etc/group has\n%s", c.want, groups)
			}
		})
	}
}
