// Package compose tests the kind compose on booted hosts, with Debian's dockerd, compose and registry.
// In make release-test PARTS=compose, the hosts have conda-forge's newest compose.
package compose

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

func TestMain(m *testing.M) { harness.Main(m) }

const (
	sourceDir = machine.Site + "/shop"
	// hurried is for runs in which no service fails. patient waits long enough for a crash on a busy machine.
	hurried = "policy {\nstays_up = \"0s\"\nretry { max_attempts = 1 }\n}\n"
	patient = "policy { stays_up = \"3s\" }\n"
	// failingCheck fails a leaf after all of its changes.
	failingCheck = "check \"command\" { run = [\"false\"] }\n"
)

// A dockerHost is a machine with the project "shop".
type dockerHost struct{ *machine.Machine }

func boot(t *testing.T) dockerHost {
	t.Helper()
	machine.NeedCompose(t)
	t.Parallel()
	h := dockerHost{machine.BootRegistry(t)}
	if steady.Compose.Runs() {
		h.installNewestCompose()
	}
	return h
}

// shop returns the project's block, with more arguments.
func shop(arguments ...string) string {
	return "compose \"shop\" {\nsource = \"shop\"\n" + strings.Join(arguments, "\n") + "\n}\n"
}

// writeProject writes the compose file. APP stands for the usual image.
func (h dockerHost) writeProject(text string) {
	h.T.Helper()
	h.Write(sourceDir+"/compose.yaml", strings.ReplaceAll(text, "APP", fmt.Sprintf("%q", machine.StandIn)))
}

func (h dockerHost) rollBack() string {
	h.T.Helper()
	return h.Golem(0, "rollback", "--auto-approve").Stdout
}

// answers waits until a published port serves a page.
func (h dockerHost) answers(port int, page string) {
	h.T.Helper()
	h.Until(fmt.Sprintf("port %d says %q", port, page), func() bool {
		return strings.TrimSpace(h.Run("busybox", "wget", "-qO-", fmt.Sprint("http://127.0.0.1:", port)).Stdout) == page
	})
}

// A container is docker's own description of a service's container.
type container struct {
	ID, Image string
	State     struct {
		StartedAt string
		Running   bool
	}
	Config struct {
		Env    []string
		Labels map[string]string
	}
	Mounts []struct{ Source, Destination string }
}

// containers returns the project's containers by service.
func (h dockerHost) containers() map[string]container {
	h.T.Helper()
	var list []container
	if ids := strings.Fields(h.Must("docker", "ps", "--all", "--quiet", "--filter=label=com.docker.compose.project=shop")); len(ids) > 0 {
		h.Check(json.Unmarshal([]byte(h.Must(append([]string{"docker", "inspect"}, ids...)...)), &list))
	}
	all := map[string]container{}
	for _, c := range list {
		all[c.Config.Labels["com.docker.compose.service"]] = c
	}
	if len(all) != len(list) {
		h.T.Fatalf("a service has two containers:\n%s", h.Must("docker", "ps", "--all"))
	}
	return all
}

// actionsBetween derives from docker's ids and times how the services changed, like "recreate web, start db".
func actionsBetween(before, after map[string]container) string {
	both := maps.Clone(before)
	maps.Copy(both, after)
	var actions []string
	for _, name := range slices.Sorted(maps.Keys(both)) {
		switch was, is := before[name], after[name]; {
		case is.ID == "":
			actions = append(actions, "remove "+name)
		case was.ID != "" && was.ID != is.ID:
			actions = append(actions, "recreate "+name)
		case was.State.StartedAt != is.State.StartedAt && was.State.Running:
			actions = append(actions, "restart "+name)
		case was.State.StartedAt != is.State.StartedAt:
			actions = append(actions, "start "+name)
		case was.State.Running && !is.State.Running:
			actions = append(actions, "stop "+name)
		}
	}
	return strings.Join(actions, ", ")
}

// touches wants a run to change exactly some services.
func (h dockerHost) touches(want string, run func()) {
	h.T.Helper()
	before := h.containers()
	run()
	if got := actionsBetween(before, h.containers()); got != want {
		h.T.Fatalf("the run did %q, want %q", got, want)
	}
}

// applies applies the scroll, wants exactly some services to change, and returns the output.
func (h dockerHost) applies(want string, flags ...string) (output string) {
	h.T.Helper()
	h.touches(want, func() { output = h.Apply(flags...).Stdout })
	return output
}
