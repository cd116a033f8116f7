package modules

import (
	"archive/zip"
	"os"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

func TestFilesAndWritablePathsBelongToOneRelease(t *testing.T) {
	steady.Programs.Only(t, "it makes many releases")
	t.Parallel()
	for module, own := range map[string]string{"app": "", "python-app": "requirements = null"} {
		t.Run(module, func(t *testing.T) {
			h := &appHost{Machine: machine.BootNode(t)}
			code := "/opt/" + module + "/shop/current/code/"
			h.Write("/srv/outside/text", "not the application's")
			h.Sh("mkdir -p " + shopRepository + "; cd " + shopRepository + "; ln -s /srv/outside out; ln -s /srv/outside/text key")
			h.Must("install", "/dev/null", shopRepository+"/hook")
			h.commit("")
			declare := func(inputs ...string) {
				h.Declare(noWaits + use(h.Machine, "app", module, append(inputs, own, `name = "shop"`, fromGit, `command = ["sleep", "1d"]`,
					`env = { A = "env", B = "env" }`, `build_env = { A = "it's built", B = null }`, "keep_releases = 1",
					`build = [["sh", "-c", "echo $A,$B,$GOLEM_COMMIT >built"]]`)...))
			}
			release := func(word string) {
				declare(`files = { "etc/a b" = "`+word+`", key = sensitive("xyzzy-key"), hook = "true" }`,
					`writable = ["public", "public/in/", "var/.cache"]`)
				if said := h.Apply(); strings.Contains(said.Stdout+said.Stderr, "xyzzy") {
					t.Errorf("the run shows a sensitive file:\n%s", said.Stdout)
				}
				h.Settled()
				h.Holds(code+"etc/a b", word)
			}
			release("first")
			h.Holds(code+"built", "it's built,,"+h.Must("git", "-C", shopRepository, "rev-parse", "HEAD"))
			harness.Says(t, h.Must("shop-run", "sh", "-ec", "echo $A; cat key; touch public/release public/in/a var/.cache/a"), "env\nxyzzy-key")
			h.Must("shop-run", "sh", "-c", "! test -w key -o -w var -o -w etc -o -w .")
			h.Must("shop-run", "sh", "-c", "./hook && ! test -x key")
			h.wantUnreadable("www-data", code+"key")
			h.Must("runuser", "-u", "www-data", "cat", code+"etc/a b")
			release("second")
			h.Must("test", "!", "-e", code+"var/.cache/a")

			for _, input := range []string{`files = { "out/text" = "" }`, `writable = ["out"]`, `writable = ["out/new"]`} {
				declare(input)
				harness.Says(t, h.ApplyFails(3), "leaves the release")
				h.Holds(code+"etc/a b", "second")
			}
			h.Golem(0, "rollback", "--auto-approve", "--name", "web", "--to", "1")
			h.Holds(code+"etc/a b", "first")
			h.Must("test", "-e", code+"var/.cache/a") // the failed releases have not displaced the first one
			release("third")
			release("fourth")
			if kept := strings.Fields(h.Must("ls", "/opt/"+module+"/shop/releases")); len(kept) != 2 {
				t.Errorf("want a release and one before it, got %v", kept)
			}
			h.Holds("/srv/outside/text", "not the application's")
			h.Sh(`test -z "$(find /srv/outside -user shop -o -name new)"`)
			h.Destroy()
			h.Must("test", "!", "-e", "/opt/"+module)
		})
	}
}

func TestABadConfigurationFileReachesNoVisitor(t *testing.T) {
	steady.Programs.Only(t, "it makes many releases")
	h := bootFromNpm(t, "chat")
	h.path = "/page"
	const inputs = fromGit + "\n" + `build = [["npm", "ci"]]` + "\n" + `command = ["node", "server.js"]` + "\n" + withSpare
	test := func(declare func(text string)) {
		declare(`jsonencode({ word = "first" })`)
		h.release()
		declare(`jsonencode({ word = "second" })`)
		h.visit(func() { h.Apply() })
		harness.Says(h.T, h.get("/about"), "second")
		declare(`"{"`)
		h.failsUnseen("SyntaxError")
	}
	h.rule("in files", func(*testing.T) {
		test(func(text string) { h.declare(inputs, `files = { "etc/config.json" = `+text+` }`) })
	})
	h.rule("as a target of shared", func(*testing.T) {
		test(func(text string) {
			h.above = "scroll \"config\" {\nfile \"/etc/shop.json\" { content = " + text + " }\n}\n"
			h.declare(inputs, `shared = { "etc/config.json" = "/etc/shop.json" }`)
		})
	})
}

func TestApplicationsOfTheThirdModulesAreUpdatedWithTheirData(t *testing.T) {
	updateApplicationsOf(t, "30cfcca3")
}

func TestApplicationsOfTheFourthModulesAreUpdatedWithTheirData(t *testing.T) {
	updateApplicationsOf(t, "59baf30f")
}

func updateApplicationsOf(t *testing.T, release string) {
	steady.Programs.Only(t, "it needs a released golem")
	machine.NeedCommit(t, release)
	t.Parallel()
	h := bootExpress(t)
	const migrate = `migrate = [["sh", "-c", "echo once >>~/migrations"]]`
	h.above = use(h.Machine, "wiki", "python-app", `name = "wiki"`, fromGit, "requirements = null", migrate, `policy { stays_up = "3s" }`,
		`command = ["python", "-m", "http.server", "8000"]`, "port = 8000", `health = "/public"`, `env = { KEY = sensitive("it's secret") }`)
	h.declare(expressInputs, withSpare, migrate, `shared = ["storage"]`, `uploads = "/media/"`)
	copies, err := zip.OpenReader("../testdata/released/" + release + "/modules.zip")
	h.Check(err)
	defer copies.Close()
	h.Must("rm", "-r", machine.Site+"/modules")
	h.Check(os.CopyFS(h.Inside(machine.Site+"/modules"), copies))
	h.CopyIn(machine.ReleasedGolem(t, release), "/root/released")
	h.commit("")
	h.Sh("chmod +x /root/released; /root/released apply --auto-approve " + machine.Site + "; shop-run sh -c 'echo picture | tee $UPLOADS/a storage/a'")
	h.Settled()
	keepsData := func(args ...string) {
		h.visit(func() { h.Golem(0, args...) })
		h.Golem(0, "check")
		harness.Says(t, h.get("/media/a"), "picture")
		harness.Says(t, h.Must("shop-run", "cat", "storage/a"), "picture")
		h.Holds("/var/lib/shop/migrations", "once\n")
		h.Holds("/var/lib/wiki/migrations", "once\n")
		harness.Says(t, h.Sh("cat /proc/$(systemctl show -P MainPID wiki)/environ"), "KEY=it's secret")
	}

	h.Must("env", "-C", machine.Site, "golem", "add", "--update", "app")
	h.Golem(0, "validate", machine.Site) // the old site takes the new application
	h.Must("env", "-C", machine.Site, "golem", "add", "--update")
	// The changelog's step for an application that migrates, and has no data that golem could copy.
	h.Must("sed", "-i", `s/requirements *= null/&\ncheckpoint = []/`, machine.Site+"/main.hcl")
	units, releases := []string{"shop", "shop-spare", "wiki"}, h.Sh("ls /opt/*/*/releases")
	starts := countStarts(h.Machine, units)
	keepsData(machine.ApplySite...)
	h.Settled()
	for unit, n := range countStarts(h.Machine, units) {
		if n > starts[unit]+1 {
			t.Errorf("the update started %s %d times", unit, n-starts[unit])
		}
	}
	wantOutput(h.Machine, "ls /opt/*/*/releases", releases)
	harness.Says(t, h.Read("/proc/"+strings.TrimSpace(h.Sh("systemctl show -P MainPID shop"))+"/environ"), "GOLEM_COMMIT=")
	keepsData("rollback", "--auto-approve", "--name", "web")
}
