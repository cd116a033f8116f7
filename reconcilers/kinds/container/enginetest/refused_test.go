package enginetest

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// planOf makes a plan of a scroll's text.
func planOf(h *applytest.PodHost, text string) (*plan.Plan, error) {
	s, err := scrolls.LoadText(text, scrolls.Options{Kinds: reconcilers.Kinds(), Name: "run"})
	if err != nil {
		return nil, err
	}
	p, _, err := h.Planned(s, "run")
	return p, err
}

// listens has the host listen on some ports, on every address.
func listens(h *applytest.PodHost, ports ...int) {
	text := "  sl  local_address rem_address   st\n"
	for i, port := range ports {
		text += fmt.Sprintf("%4d: 00000000:%04X 00000000:0000 0A\n", i, port)
	}
	h.WriteFile(h.T, "/proc/net/tcp", text)
}

// TestThePlanReportsEveryObstacleToContainers, and all of it at once.
func TestThePlanReportsEveryObstacleToContainers(t *testing.T) {
	h := applytest.NewPodHost(t)
	h.WriteFile(t, "/etc/hostname", "host1\n")
	listens(h, 80, 8081)
	found := h.Print()
	before := "file \"/etc/before\" {\n  content = \"x\"\n}\nnetwork \"n\" {}\ncontainer \"first\" {\n  image = \"app:1\"\n}\n"
	for _, c := range []struct {
		before string
		pods   []string // what stands in a container
		says   []string
	}{
		{pods: []string{`image = "app:1"
			ports = ["8089:80", "127.0.0.1:8089:81"]`}, says: []string{"Port 127.0.0.1:8089/tcp of the host leads to 80 and to 81 in the container"}},
		{
			pods: []string{`image = "` + strings.Repeat("ab", 32) + `"`, `image = "oci-archive:/etc/hostname"`},
			says: []string{"by its id none can be pulled", "it is not an archive of one image"},
		},
		{pods: []string{"image = \"app:1\"\nports = [\"8081:80\"]", "image = \"app:1\"\nports = [\"80:80\"]", `image = "app:1"
			mounts = [{ source = "/nosuch", target = "/x" }]`, "image = \"app:1\"\nnetworks = [\"nosuch\"]", `image = "oci-archive:/nosuch.tar"`}, says: []string{
			"port 8081/tcp of the host is in use", "port 80/tcp of the host is in use",
			"/nosuch is to be mounted, and will not be there when the container is made",
			"network nosuch will not be there when the container is made. Declare it before", "/nosuch.tar will not be there when the container is made",
		}},
		{before: before, pods: []string{"image = \"app:1\"\nports = [\"8081:80\"]"}, says: []string{"port 8081/tcp of the host is in use"}},
		{pods: []string{"image = \"app:1\"\nports = [\"127.0.0.1:8082:80\"]", "image = \"app:1\"\nports = [\"8082:80\"]"}, says: []string{"Port 8082/tcp of the host leads into container:p0, too"}},
		{
			before: "variable \"pem\" {\n  default   = \"a\\nb\"\n  sensitive = true\n}\n", pods: []string{"image = \"app:1\"\nenv = { PEM = var.pem }"},
			says: []string{"PEM has several lines"},
		},
		{before: "network \"n\" {\n  subnet = \"10.5.0.128/25\"\n}\n", says: []string{"the network found has 10.5.0.0/24, and 10.5.0.128/25 overlaps with that"}},
		{before: "network \"n\" {\n  subnet = \"10.99.0.0/16\"\n}\nnetwork \"m\" {\n  subnet = \"10.99.7.0/24\"\n}\n", says: []string{"10.99.7.0/24 has addresses of network:n in it"}},
		{before: "network \"found\" {\n  internal = true\n}\n", says: []string{"the network found was not created by golem, and is not as declared: internal false, not true"}},
	} {
		text := c.before
		for i, pod := range c.pods {
			text += fmt.Sprintf("container \"p%d\" {\n%s\n}\n", i, pod)
		}
		_, err := planOf(h, text)
		var wrong *scrolls.Diagnostics
		if !errors.As(err, &wrong) {
			t.Errorf("it is not refused: %v\n%s", err, text)
			continue
		}
		for _, want := range c.says {
			if !strings.Contains(strings.ToLower(err.Error()), strings.ToLower(want)) {
				t.Errorf("it does not say %q:\n%v", want, err)
			}
		}
	}
	if h.Print() != found {
		t.Errorf("was\n%s\nis\n%s", found, h.Print())
	}
}

// TestAPortIsFreeOnceTheContainerThatHasItIsGone: one that goes before lets go of it, and one that stays does not.
func TestAPortIsFreeOnceTheContainerThatHasItIsGone(t *testing.T) {
	h := applytest.NewPodHost(t)
	pod := func(name string, ports ...any) *scrolls.Glyph {
		return applytest.Container(name, "app:1", "ports", ports)
	}
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", pod("q", "8082:80"))))
	listens(h, 8082)
	if _, _, err := h.Planned(applytest.ScrollOf(applytest.LeafOf("one", pod("p", "8082:80"), pod("q"))), "run"); err == nil || !strings.Contains(err.Error(), "ort 8082/tcp of the host is in use by the container q") {
		t.Errorf("while q has it: %v", err)
	}
	if _, _, err := h.Planned(applytest.ScrollOf(applytest.LeafOf("one", pod("q"), pod("p", "8082:80"))), "run"); err != nil {
		t.Errorf("when q goes before: %v", err)
	}
}
