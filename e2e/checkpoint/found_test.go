package checkpoint

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestAProjectKeepsItsDataWithNothingSet(t *testing.T) {
	machine.NeedCompose(t)
	t.Parallel()
	h := photosHost{machine.BootRegistry(t)}
	for _, version := range []string{"1", "2"} {
		h.PushImage(machine.Registry+"/shop:"+version, "schema-"+version)
	}
	declare := func(service string, version int, volume, line string) {
		h.Declare(patient + fmt.Sprintf(`compose "shop" {
  content = "services: { %s: { image: '%s/shop:%d', network_mode: none, volumes: ['%s'] } }"
  %s
}`, service, machine.Registry, version, volume, line))
	}
	in := func(service, script string) string {
		return h.Must("docker", "exec", h.container(service), "sh", "-c", script)
	}
	const rows = "cat /data/schema /data/rows.db"
	declare("web", 1, "/data", "")
	h.Apply()
	in("web", "echo old >/data/rows.db")

	declare("web", 2, "/data", "")
	harness.Says(t, h.Apply().Stdout, "takes a checkpoint first: the anonymous volume")
	in("web", "echo new >/data/rows.db")
	rollBack(h.Machine, 0, "--data")
	same(t, "the data after the rollback", in("web", rows), "1 old")

	declare("app", 1, "/data", "")
	refusal := h.ApplyFails(1)
	t.Log(refusal)
	cures := harness.Cures(t, refusal)
	declare("app", 1, "/data", `moved_services = { web = "ap" }`)
	harness.Says(t, h.ApplyFails(1), "no new service ap")
	declare("app", 1, "/data", cures[1])
	harness.Says(t, h.Plan(), "it was /data of web, and loses its service")
	declare("app", 1, "/data", cures[0])
	if said := h.Apply().Stdout; strings.Contains(said, "loses its service") {
		t.Errorf("the plan leaves the volume behind:\n%s", said)
	}
	same(t, "the data of the renamed service", in("app", rows), "1 old")
	rollBack(h.Machine, 0)
	same(t, "the data under the old name", in("web", rows), "1 old")

	h.Sh("mkdir /srv/small; mount -t tmpfs -o size=10m,mode=755 small /srv/small; mkdir /srv/small/data")
	const small = "/srv/small/data:/data"
	declare("app", 1, "/data", cures[1])
	h.Apply()
	declare("app", 1, small, "")
	h.Apply()
	h.Sh("head -c 5m /dev/urandom >/srv/small/data/rows.db")
	before := h.starts()
	declare("app", 2, small, "")
	refusal = h.ApplyFails(1)
	t.Log(refusal)
	harness.SaysAll(t, refusal, "there is no room", "checkpoint = []")
	same(t, "the containers after the refusal", h.starts(), before)
	declare("app", 2, small, harness.Cures(t, refusal)[0])
	h.Apply()
	same(t, "the schema", in("app", "cat /data/schema"), "2")
}
