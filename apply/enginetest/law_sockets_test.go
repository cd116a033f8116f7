package enginetest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

const (
	socketDropIns = "/etc/systemd/system/door.socket.d"
	firstPort     = "7000"
	sidePort      = "7100"
	takenPort     = "7999"
)

// A socketCase describes a host with door.socket, and the layout of the scroll that moves its port.
type socketCase struct {
	Service    string // another name than door.service needs Service=
	Dependency string // of the service on the socket, or ""
	IsServing  bool
	// HasSide gives the service a second socket, with a client that keeps connecting. HasUser adds a unit that requires the service.
	HasSide, HasUser bool
	// MovesService makes the drop-in name another service.
	MovesService bool
	// Layout is "one leaf", "trigger later", "trigger earlier", or "service first" for a restart_on of the service above the socket's.
	Layout string
}

func drawSocketCase(t *rapid.T) socketCase {
	from := func(label string, all ...string) string { return rapid.SampledFrom(all).Draw(t, label) }
	c := socketCase{
		Service: from("service", "door.service", "porter.service"), Dependency: from("dependency", "", "", "Requires", "BindsTo"),
		IsServing: from("serving", "yes", "yes", "no") == "yes", Layout: from("layout", "one leaf", "trigger later", "trigger earlier", "service first"),
	}
	switch from("more", "", "side", "user", "moves") {
	case "side":
		c.HasSide, c.IsServing = true, true
	case "user":
		c.HasUser, c.IsServing = true, true
	case "moves":
		c.MovesService, c.Dependency, c.Layout = true, "", strings.Replace(c.Layout, "service first", "one leaf", 1)
	}
	return c
}

type socketHost struct {
	*readerHost
	socketCase
}

func newSocketHost(t applytest.Cleaner, c socketCase) socketHost {
	h := socketHost{&readerHost{clockHost: newClockHost(t)}, c}
	h.BootTime, h.Taken = time.Now().Add(-time.Hour), []string{takenPort}
	service := "[Service]\nType=notify\nExecStart=/fake/accepts\n"
	h.WriteFile(t, applytest.LibUnits+"relief.service", service)
	if c.Dependency != "" {
		service = "[Unit]\n" + c.Dependency + "=door.socket\n" + service
	}
	h.WriteFile(t, applytest.LibUnits+c.Service, service)
	h.WriteFile(t, applytest.LibUnits+"door.socket", "[Socket]\nListenStream="+firstPort+"\nService="+c.Service+"\n")
	h.WriteFile(t, applytest.LibUnits+"side.socket", "[Socket]\nListenStream="+sidePort+"\nService="+c.Service+"\n")
	h.WriteFile(t, applytest.LibUnits+"guest.service", "[Unit]\nRequires="+c.Service+"\n[Service]\nExecStart=/fake/run\n")
	h.Ctl("start", "door.socket")
	if c.HasSide {
		h.Ctl("start", "side.socket")
		h.Connect("side.socket")
	}
	if c.IsServing {
		h.Ctl("start", c.Service)
	}
	if c.HasUser {
		h.Ctl("start", "guest.service")
	}
	return h
}

func (c socketCase) dropIn(port string) *scrolls.Glyph {
	text := "[Socket]\nListenStream=\nListenStream=" + port + "\n"
	if c.MovesService {
		text += "Service=relief.service\n"
	}
	return applytest.FileGlyph(socketDropIns+"/port.conf", text)
}

// release returns the leaves that move the socket to a port. more joins the drop-in's leaf.
func (c socketCase) release(port string, more ...*scrolls.Glyph) []*scrolls.Leaf {
	leaf := func(name string, glyphs ...*scrolls.Glyph) *scrolls.Leaf {
		return withoutJitter(applytest.LeafOf(name, glyphs...))
	}
	restarts := func(unit string) *scrolls.Glyph { return applytest.Service(unit, "restart_on", []any{socketDropIns}) }
	own := append([]*scrolls.Glyph{c.dropIn(port)}, more...)
	switch c.Layout {
	case "trigger later":
		return []*scrolls.Leaf{leaf("port", own...), leaf("unit", restarts("door.socket"))}
	case "trigger earlier":
		return []*scrolls.Leaf{leaf("unit", restarts("door.socket")), leaf("port", own...)}
	case "service first":
		own = append(own, restarts(c.Service))
	}
	return []*scrolls.Leaf{leaf("port", append(own, restarts("door.socket"))...)}
}

// declaredPort returns the port that the socket's files name now.
func (h socketHost) declaredPort() string {
	text, _ := h.Run("systemctl", "cat", "door.socket")
	_, after, _ := strings.CutLast(text.Out, "ListenStream=")
	return strings.Fields(after)[0]
}

// wantAt fails unless just the given port answers, and the same units run as at first.
func (h socketHost) wantAt(port, when string) {
	h.Sleep(oneWatch)
	ports, service := []string{port}, h.Service
	if h.HasSide {
		ports = append(ports, sidePort)
	}
	if h.MovesService && port != firstPort {
		service = "relief.service"
	}
	if got := h.Listening(); !slices.Equal(got, ports) || h.declaredPort() != port {
		h.T.Fatalf("%s, the ports %q answer, and the files say %s; want %q", when, got, h.declaredPort(), ports)
	}
	for _, unit := range []string{"door.socket", "side.socket", h.Service, "relief.service", "guest.service"} {
		want := map[string]bool{"door.socket": true, "side.socket": h.HasSide, service: h.IsServing, "guest.service": h.HasUser}[unit]
		if state := h.Active(unit); (state == "active") != want || state == "failed" {
			h.T.Fatalf("%s, %s is %s", when, unit, state)
		}
	}
}

// mustMove runs golem, which must succeed without a warning, and name the restarts in its plan.
func (h socketHost) mustMove(port, when string, o apply.Options) {
	r, err := h.runAs(context.Background(), o)
	if err != nil {
		h.T.Fatalf("%s: %v", when, err)
	}
	isPlanned := func(unit string) bool {
		return slices.ContainsFunc(r.Units.Restart, func(u plan.UnitJSON) bool { return u.Unit == unit })
	}
	namesUnits := isPlanned("door.socket") && (isPlanned(h.Service) || isPlanned("relief.service")) == h.IsServing
	if r.Partial() || len(r.NotInEffect) > 0 || !namesUnits {
		h.T.Fatalf("%s:\n%s%s", when, applytest.PlanText(h.T, r.Plan), applytest.ReportText(h.T, r))
	}
	h.wantAt(port, "after "+when)
}

func applying(leaves ...*scrolls.Leaf) apply.Options {
	return apply.Options{Scroll: applytest.ScrollOf(leaves...)}
}

func TestLawASocketListensWhereItsFilesSay(t *testing.T) {
	applytest.TryLawIn(t, 24, func(t *rapid.T, met *struct{ isIdle, hasSide, hasUser, movesService, failsBeforeItsTrigger bool }) {
		c := drawSocketCase(t)
		t.Logf("%+v", c)
		met.isIdle, met.hasSide, met.hasUser, met.movesService = !c.IsServing, c.HasSide, c.HasUser, c.MovesService
		h := newSocketHost(t, c)

		h.run(c.release(takenPort)...)
		h.wantAt(firstPort, "after a taken port")
		h.mustMove("7001", "the first apply", applying(c.release("7001")...))
		h.mustMove("7002", "the second apply", applying(c.release("7002")...))
		h.mustMove("7001", "the rollback", apply.Options{Back: &revisions.Back{}})

		failing := c.release("7003")
		probing(failing[slices.IndexFunc(failing, func(l *scrolls.Leaf) bool { return l.Path == "port" })], "fails")
		h.run(failing...)
		h.wantAt("7001", "after a failed check")
		met.failsBeforeItsTrigger = len(failing) > 1

		h.mustMove(firstPort, "the removal", applying(spacer(0)))
		h.mustMove("7001", "the rollback of the removal", apply.Options{Back: &revisions.Back{}})
		h.mustMove(firstPort, "the destroy", apply.Options{Destroy: true})
		h.CheckJournal(t)
	})
}

func TestLawASocketListensAfterAKillAtAnyStep(t *testing.T) {
	applytest.TryLawIn(t, 9, func(t *rapid.T, met *struct{ isDown, isDeaf, killsARemoval, killsAnUndo bool }) {
		c := drawSocketCase(t)
		leaves, port := c.release("7002"), "7002"
		switch rapid.SampledFrom([]string{"a move", "a removal", "a taken port"}).Draw(t, "run") {
		case "a removal":
			leaves, port, met.killsARemoval = []*scrolls.Leaf{spacer(0)}, firstPort, true
		case "a taken port":
			leaves, port, met.killsAnUndo = c.release(takenPort), "7001", true
			for _, leaf := range leaves {
				leaf.Policy.Retry.MaxAttempts = 2
			}
		}
		t.Logf("%+v, to port %s", c, port)
		h := newSocketHost(t, c)
		for change := 1; ; change++ {
			h.run(c.release("7001")...)
			if !h.killAfterChange(change, leaves) {
				break
			}
			met.isDown = met.isDown || h.Active("door.socket") != "active"
			met.isDeaf = met.isDeaf || (h.Active("door.socket") == "active" && len(h.Listening()) == 0)
			h.recover()
			h.wantAt(h.declaredPort(), fmt.Sprint("after the recovery from a kill at change ", change))
		}
		h.wantAt(port, "after a whole run")
		h.CheckJournal(t)
	})
}

// killAfterChange runs leaves, and kills the run at a step. It does not count a query after a query, since both leave the same host.
func (h socketHost) killAfterChange(change int, leaves []*scrolls.Leaf) bool {
	previous := ""
	h.onRunStep(func(op string) {
		followsQuery := previous == "systemctl" && strings.HasPrefix(h.programs[len(h.programs)-1].line, "systemctl show")
		if previous = op; followsQuery && op == "systemctl" {
			return
		}
		if change--; change == 0 {
			panic(applytest.Death{At: op})
		}
	})
	defer func() { h.onStep = nil }()
	return applytest.Dies(func() { h.run(leaves...) })
}
