package fleet

import (
	"os"
	"testing"

	"golem/e2e/internal/harness"
)

// newWebOffice has a repository whose scroll in sites/web declares /etc/web only for the group web. The host web1 has an entry of a name.
func newWebOffice(t *testing.T, entry string) *office {
	t.Helper()
	o := newOffice(t, "web1")
	o.files(".git/HEAD", "", "sites/web/main.hcl", `name = "web"
file "/etc/base" { content = "base" }
file "/etc/web" {
  when    = contains(host.groups, "web")
  content = host.name
}`)
	o.listWebAs(entry)
	return o
}

func (o *office) listWebAs(entry string) {
	o.files("golem.hosts.hcl", "host \""+entry+"\" {\n address = \"web1\"\n groups = [\"web\"]\n scroll = \"./sites/web\"\n}\n")
}

func TestTheInventoryIsFoundFromTheScroll(t *testing.T) {
	t.Parallel()
	o := newWebOffice(t, "web1")
	web := o.repo + "/sites/web"
	o.there(0, "web1", "apply", "--auto-approve", web)
	o.has("web1", "etc/web", "web1")
	o.Must(os.Symlink(web, o.Dir+"/link"))
	for _, path := range []string{web + "/main.hcl", o.Dir + "/link", o.repo} {
		harness.Says(t, o.there(0, "web1", "plan", path).Stdout, "No changes.")
	}

	o.files("other/main.hcl", oneScroll)
	below := o.on("@web", "plan")
	below.Dir += "/other"
	harness.Says(t, o.Finish(below).Stdout, "file:/etc/one") // the scroll that the user stands in

	o.Write("repo/sites/.git", "") // the search ends at the top of a repository
	harness.Says(t, o.there(1, "web1", "apply", "--auto-approve", web).Stderr, "this run finds no inventory")
}

func TestAnUnattendedRunThatHasLostItsEntryRefuses(t *testing.T) {
	t.Parallel()
	o := newWebOffice(t, "web1")
	apply := []string{"apply", "--auto-approve", "--quiet", o.repo + "/sites/web"}
	o.there(0, "web1", apply...)
	o.listWebAs("web1.example.org")
	harness.SaysAll(t, o.there(1, "web1", apply...).Stderr, `had the inventory's entry "web1"`, "has none for this host", "--inventory none")
	harness.SaysAll(t, o.there(0, "web1", "plan", "--markdown", o.repo+"/sites/web").Stdout, "file:/etc/web", "its groups and variables are missing")
	o.there(0, "web1", "state", "rename", "web", "www")
	apply = append(apply, "--name", "www")
	o.there(1, "web1", apply...)
	o.has("web1", "etc/web", "web1")

	o.there(0, "web1", append(apply, "--inventory", "none")...)
	o.has("web1", "etc/web", absent)
	o.there(0, "web1", apply...)
}

func TestALocalRunTakesTheEntryThatOnApplied(t *testing.T) {
	t.Parallel()
	o := newWebOffice(t, "front")
	o.apply(0, "front")
	harness.Says(t, o.there(0, "web1", "apply", "--auto-approve", o.repo).Stdout, "No changes.")
	o.Write("hosts/web1/tree/etc/hostname", "clone\n")
	o.there(1, "web1", "apply", "--auto-approve", o.repo+"/sites/web")
	o.has("web1", "etc/web", "front")
}
