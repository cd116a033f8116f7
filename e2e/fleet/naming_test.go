package fleet

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

func TestPatternsNameAndLeaveOutHostsOfTheInventory(t *testing.T) {
	t.Parallel()
	o := shop(t)
	for on, want := range map[string]string{
		"web*": "web1 web2 web3", "@all,!web2": "db1 web1 web3", "!@web": "db1", "!web?,db*,web1": "db1", "*,!root@web1": "db1 web2 web3",
		"&*1,@web": "web1", "&@web,!web2": "web1 web3", "@all,&@web,&*3": "web3",
	} {
		o.want(0, on, "plan")
		if got := o.logins(); got != want {
			t.Errorf("--on %s logs in to %s, want %s", on, got, want)
		}
	}
	for on, want := range map[string]string{
		"@all,!wbe2": "--on !wbe2: there is no such host to leave out hint: did you mean !web2?",
		"app*":       "--on app*: golem.hosts.hcl has no host of such a name",
		"web1,!web*": "no host is left",
		"@all,&web":  "--on &web: no host is left hint: did you mean &@web?",
	} {
		harness.Says(t, o.apply(1, on).Stderr, want)
	}
	o.saw("")
}

func TestAnotherLoginDoesNotCostAHostItsGroups(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1.example")
	o.files("main.hcl", oneScroll, "golem.hosts.hcl", `group "web" { vars = { v = "of the group" } }
host "web1" {
  address = "deploy@web1.example"
  groups  = ["web"]
}
`)
	harness.Says(t, o.apply(0, "root@web1").Stdout, "== web1 (root@web1.example)")
	o.has("web1.example", "etc/one", "of the group\n")
}

// ansibleConnects has the ways to connect that golem does not have.
const ansibleConnects = `#!/bin/sh
cat <<'END'
{"all": {"hosts": ["web1", "localhost"]}, "odd": {"hosts": ["box", "web2"]}, "web": {"hosts": ["web1", "localhost"]}, "_meta": {"hostvars": {
  "web1": {"ansible_connection": "ansible.builtin.ssh", "ansible_become_user": "ana"},
  "localhost": {"ansible_connection": "local"},
  "box": {"ansible_connection": "community.docker.docker", "ansible_host": "db1"},
  "web2": {"ansible_become": true, "ansible_become_user": "ana"}}}}
END
`

func TestAnsiblesWayToConnectIsFollowedOrRefused(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	o.files("hosts.ini", "")
	o.program("bin/ansible-inventory", ansibleConnects)
	plan := func(code int, on string) string { return o.want(code, on, "--inventory", "hosts.ini", "plan").Stderr }
	harness.Says(t, plan(0, "@web"), `localhost is left out: its ansible_connection is "local"`)
	said := plan(1, "@odd,localhost")
	harness.Says(t, said, `box is left out: its ansible_connection is "docker", and golem connects only by ssh`)
	harness.Says(t, said, `web2 is left out: its ansible_become_user is "ana", and golem becomes only root`)
	if got := o.logins(); got != "web1" {
		t.Errorf("golem logs in to %s", got)
	}
}

func TestARefusedSudoPasswordIsNotSentAgain(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	o.Write("attempts", "")
	for host := range strings.SplitSeq(three, ",") {
		o.program("hosts/"+host+"/bin/sudo", strings.Replace(sudoStandIn, "  echo \"Sorry", "  echo "+host+" >>../../attempts; echo \"Sorry", 1))
		o.program("hosts/"+host+"/bin/id", "#!/bin/sh\necho 1000\n")
		o.Write("hosts/"+host+"/password", "right")
	}
	o.Env = []string{"GOLEM_SUDO_PASSWORD=wrong"}
	for _, parallel := range []string{"1", "8"} {
		harness.Says(t, o.want(1, three, "--sudo", "--parallel", parallel, "plan").Stderr, "refused the password, so golem did not send it again")
		if got := strings.Fields(o.Read("attempts")); len(got) != 1 {
			t.Errorf("with --parallel %s, the wrong password went to %v", parallel, got)
		}
		o.Write("attempts", "")
	}
}

func TestAPlanBesideOnlyAnInventoryProposesItsHosts(t *testing.T) {
	t.Parallel()
	o := newOffice(t)
	o.files("golem.hosts.hcl", drainedHosts)
	o.Write("tree/etc/hostname", "laptop\n")
	harness.Says(t, harness.Call{Dir: o.repo}.Must(t, 1, "--root", o.Dir+"/tree", "plan").Stderr, "did you mean --on @all?")
}
