package checkpoint

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestACheckpointCopiesOrNamesEachWritableMountThatDockerReports(t *testing.T) {
	machine.NeedCompose(t)
	t.Parallel()
	h := photosHost{machine.BootRegistry(t)}
	declare := func(image, volumes string) {
		h.Declare(patient + fmt.Sprintf(`compose "shop" {
  content    = "services: { web: { image: '%s', network_mode: none, volumes: [%s] } }\nvolumes: { db: {} }"
  checkpoint = ["db"]
}`, image, volumes))
	}
	inWeb := func(script string) string { return h.Must("docker", "exec", h.container("web"), "sh", "-c", script) }
	oneLine := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	const volumes, image = "'db:/data', '/data/rows', '/uploads'", machine.Registry + "/shop:"
	for _, version := range []string{"1", "2"} {
		h.PushImage(image+version, "schema-"+version)
	}
	declare(image+"1", volumes)
	h.Apply()
	inWeb("echo old >/data/rows/row")

	declare(image+"2", volumes)
	update := h.Apply().Stdout
	t.Log(update)
	harness.SaysAll(t, oneLine(update), "at /data/rows of web (4 bytes)", "data stays outside it: the anonymous volume")
	inWeb("echo new >/data/rows/row; echo new >/uploads/photo")
	harness.SaysAll(t, oneLine(rollBack(h.Machine, 0, "--data")), "data stays as it is: the anonymous volume", "at /uploads of web")
	same(t, "the data", inWeb("cat /data/schema /data/rows/row /uploads/photo"), "1 old new")

	h.Destroy()
	harness.Says(t, h.Apply().Stdout, "takes a checkpoint first: volume db (")

	// Compose 1.29 passes on no VOLUME of an imported image. The plan must say so exactly if that happens.
	h.Sh(`cd /srv/repo/standin; for tag in 1 2; do
tar -cf - . | docker import --change 'CMD ["/start"]' --change "ENV PATH=/bin TAG=$tag" --change 'VOLUME /data/own' - imported:$tag; done`)
	declare("imported:1", "'db:/data'")
	h.Apply()
	inWeb("echo row >/data/own/row")
	declare("imported:2", "'db:/data'")
	update = h.Apply().Stdout
	t.Log(update)
	isLost := !strings.Contains(inWeb("echo /data/own/*"), "row")
	if isSaid := strings.Contains(oneLine(update), "at /data/own of web with an empty one"); isSaid != isLost {
		t.Errorf("the new container lacks the volume: %t; the plan says so: %t", isLost, isSaid)
	}
}
