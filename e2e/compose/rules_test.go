package compose

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

const twoServices = `services:
  web: { image: APP, environment: [WORD], ports: ["8080:80"], volumes: ["./conf:/conf:ro"] }
  db: { image: APP, network_mode: none, volumes: ["./state:/state", "rows:/data"], restart: unless-stopped }
volumes: { rows: {} }
`

const password = "s3cret-of-the-shop"

var withPassword = fmt.Sprintf("env = { WORD = %q }", password)

// Each rule finds the project as it is first applied here, and leaves it so.
func TestARunningProject(t *testing.T) {
	h := boot(t)
	found := h.Print()
	reset := func() {
		h.writeProject(twoServices)
		h.Write(sourceDir+"/conf/a", "a\n")
		h.Write(sourceDir+"/state/seed", "seed\n")
		h.Declare(hurried + shop(withPassword))
		h.Apply()
	}
	for _, rule := range []struct {
		name string
		test func(t *testing.T, h dockerHost)
	}{
		{"BadInputGetsOneMessageAndTheProjectGoesOn", badInputIsRefused},
		{"NoValueOfEnvShows", noValueOfEnvShows},
		{"ASavedPlanNamesItsServicesAndApplies", savedPlanApplies},
		{"AFileThatAContainerWroteIsNeverReplaced", containersFileStays},
		{"AFileBelowTheProjectRestartsItsService", lateFileRestarts},
		{"DriftIsRepaired", driftIsRepaired},
		{"AStoppedEngineIsNamedAndNotStarted", stoppedEngineIsNamed},
	} {
		t.Run(rule.name, func(t *testing.T) {
			defer func(outer testing.TB) { h.T = outer }(h.T)
			h.T = t
			reset()
			rule.test(t, h)
		})
	}
	wantRestartPoliciesToHoldAtABoot(h)                                                       // no subtest, whose end would shut the rebooted host down
	harness.SaysAll(t, h.Destroy().Stdout, "the volume shop_rows", "golem removes this unit") // the boot has made the unit active
	h.Sh("test -s /var/lib/docker/volumes/shop_rows/_data/starts; ! docker images | grep golem-held")
	h.Sh("rm -rf /root/.docker/buildx; ! test -d /root/.docker || rmdir /root/.docker") // the builder's cache, which stays like images
	h.SameButTimes("after destroy", found)
}

func badInputIsRefused(t *testing.T, h dockerHost) {
	h.PushImage(machine.Registry+"/app:2", "two")
	for _, bad := range []struct {
		old, new, says string
		code           int
	}{
		{"environment:", "variables:", "Compose refuses the project", 1},
		{"[WORD]", "[WORD=$NOWHERE]", "no value for the variable NOWHERE", 1},
		{"8080:80", "5000:80", "port 5000/tcp of the host, which is in use", 1},
		{"APP", `"` + machine.Registry + `/app:typo"`, "check the image's name and tag", 3},
		{"image: APP", "build: conf", "build web", 3},
	} {
		h.writeProject(strings.Replace(twoServices, bad.old, bad.new, 1))
		h.touches("", func() { harness.Says(t, h.ApplyFails(bad.code), bad.says) })
	}
	h.writeProject(strings.Replace(twoServices, "APP", `"`+machine.Registry+`/app:2"`, 1))
	h.Sh("mount -t tmpfs -o size=4k full /var/lib/docker/tmp")
	h.touches("", func() { harness.Says(t, h.ApplyFails(3), "no space left") })
	h.Sh("umount /var/lib/docker/tmp")
	h.answers(8080, "one a "+password)
}

func noValueOfEnvShows(t *testing.T, h dockerHost) {
	for _, program := range []string{"docker", "docker-compose"} {
		h.Write("/usr/local/bin/"+program, "#!/bin/sh\necho \"$*\" >>/dev/shm/lines\nexec /usr/bin/"+program+" \"$@\"\n")
	}
	h.Sh("chmod 755 /usr/local/bin/docker*")
	defer h.Sh("rm /usr/local/bin/docker*")
	h.writeProject(strings.Replace(twoServices, "[WORD]", `[WORD], command: [sh, -c, "echo it is $$WORD; exit 1"]`, 1))
	h.Declare(patient + shop(`env = { WORD = "s3cret-number-two" }`))
	said := h.Plan("--json") + h.Plan("--show-sensitive") + h.ApplyFails(3) + h.Golem(0, "state", "show", "compose:shop").Stdout + h.Read("/dev/shm/lines")
	harness.SaysAll(t, said, "env changes in WORD", "exited with code 1", "it is ", "--force-recreate web")
	if strings.Contains(said, "s3cret") {
		t.Errorf("a value of env shows:\n%s", said)
	}
	h.Sh("test $(stat -c %a /srv/shop/.env) = 600")
}

func savedPlanApplies(t *testing.T, h dockerHost) {
	h.Write(sourceDir+"/conf/a", "b\n")
	change := h.PlanJSON("--out", "/dev/shm/plan")["changes"].([]any)[0].(map[string]any)
	harness.SaysAll(t, fmt.Sprint(change["services"], change["diff"]), "[map[action:restart name:web reason:conf/a changes]]", "~ conf/a")
	h.Write(sourceDir+"/conf/a", "a\n")
	h.Sh("mv " + machine.Site + " /dev/shm/site")
	defer h.Sh("mv /dev/shm/site " + machine.Site)
	h.touches("restart web", func() { h.Golem(0, "apply", "/dev/shm/plan") })
	h.answers(8080, "one b "+password)
}

func containersFileStays(t *testing.T, h dockerHost) {
	h.Write("/srv/shop/state/seed", "grown\n")
	h.Write("/srv/shop/state/own", "own\n")
	h.Settled()
	h.Write(sourceDir+"/state/seed", "new seed\n")
	h.Write(sourceDir+"/state/own", "golem's\n")
	harness.Says(t, h.applies(""), "golem leaves /srv/shop/state/own and /srv/shop/state/seed")
	h.Sh("rm " + sourceDir + "/state/*")
	h.applies("")
	h.Holds("/srv/shop/state/seed", "grown\n")
	h.Holds("/srv/shop/state/own", "own\n")
	h.Sh("rm /srv/shop/state/*")
}

func lateFileRestarts(t *testing.T, h dockerHost) {
	const late = "file \"/srv/shop/conf/b\" { content = \"late\\n\" }\n"
	h.Declare(hurried + shop(withPassword) + late)
	harness.Says(t, h.applies("restart web"), "restarts web")
	h.answers(8080, "one a late "+password)
	h.Settled()
	h.Declare(hurried + "file \"/etc/unmounted\" { content = \"\" }\n" + shop(withPassword, `restart_on = ["file:/etc/unmounted"]`) + late)
	h.applies("restart db, restart web")
}

func driftIsRepaired(t *testing.T, h dockerHost) {
	h.touches("", func() { h.Sh("cd /srv/shop; docker-compose up -d 2>&1") })
	h.Sh("cd /srv/shop; WORD=other docker-compose up -d web 2>&1; docker-compose stop db 2>&1; echo mine >conf/a")
	harness.SaysAll(t, h.applies("start db, recreate web"), "somebody recreated it", "it is stopped", "conf/a changed by hand")
	h.answers(8080, "one a "+password)
	h.BackedUp("/srv/shop/conf/a", "mine\n")
}

func stoppedEngineIsNamed(t *testing.T, h dockerHost) {
	h.Sh("systemctl stop docker 2>&1")
	harness.Says(t, h.ApplyFails(1), "docker.service does not run")
	h.Is("docker inactive")
	h.Sh("systemctl start docker")
	h.answers(8080, "one a "+password)
}

func wantRestartPoliciesToHoldAtABoot(h dockerHost) {
	h.Must("docker", "stop", h.containers()["db"].ID)
	h.touches("restart web", func() {
		h.Reboot()
		h.answers(8080, "one a "+password)
	})
}

func TestAKilledUpdateIsRecovered(t *testing.T) {
	h := boot(t)
	h.PushImage(machine.Registry+"/app:2", "two")
	old := drawnProject{}
	old.declare(h, "")
	h.Apply()
	before := essence(h.containers())
	saboteur := machine.NewSaboteur(h.Machine, "docker", "docker-compose")
	const calls, midway = 40, 8 // with its queries, which only the soak counts, the update makes fewer calls
	for _, n := range append(steady.Some(t, calls, 0), midway) {
		drawnProject{"tag": 1, "build": 1, "name": 1, "network": 1, "mounted": 1}.declare(h, "")
		running := h.containers()
		struck := saboteur.At(1+n, []string{machine.KilledAtStart, machine.KilledAtEnd}[n%2], func() { h.Run("golem", "apply", "--auto-approve", machine.Site) })
		if t.Logf("killed at %s", struck); struck == "" {
			h.rollBack()
		}
		if !steady.Soak.Runs() && (struck == "" || h.Run("docker", "inspect", running["db"].ID).Code == 0) {
			t.Error("the kill did not come between the changes of containers")
		}
		h.Golem(0, "recover")
		old.wantInEffect(h)
		if after := essence(h.containers()); fmt.Sprint(after) != fmt.Sprint(before) {
			t.Fatalf("after the recovery, the services are\n%v, want\n%v", after, before)
		}
		old.declare(h, "")
		h.Settled()
	}
}
