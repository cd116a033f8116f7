package enginetest

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"golem/apply"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// proxied returns a project in which front depends on proxy, and proxy on web. The slow job import starts first.
func proxied(version string) *scrolls.Scroll {
	return shopWith("import: {image: 'db:1'}", "web: {image: 'db:"+version+"'}",
		"proxy: {image: 'proxy:1', depends_on: {web: {}}}", "front: {image: 'front:1', depends_on: {proxy: {}}}")
}

// A proxyHost runs proxied("1"). Like nginx, proxy and front look up their upstream's address when they start, and exit without one.
type proxyHost struct {
	*shopHost
	known map[string]string // the address that each of the two has looked up
}

var upstreams = map[string]string{"proxy": "shop-web-1", "front": "shop-proxy-1"}

func newProxyHost(t *testing.T) proxyHost {
	h := proxyHost{newShopHost(t), map[string]string{}}
	h.docker.Registry = append(h.docker.Registry, "proxy:1", "front:1")
	h.docker.Runs = func(image, mounted string) bool {
		name := strings.TrimSuffix(image, ":1")
		if upstreams[name] == "" {
			return h.runs(image, mounted)
		}
		h.starts, h.known[name] = append(h.starts, image), h.docker.Address(upstreams[name])
		return h.known[name] != ""
	}
	h.MustApply(t, proxied("1"))
	h.starts = nil
	return h
}

func (h proxyHost) wantServing(starts ...string) {
	h.t.Helper()
	for name, upstream := range upstreams {
		if want := h.docker.Address(upstream); h.known[name] != want || h.docker.Address("shop-"+name+"-1") == "" {
			h.t.Errorf("%s asks %q, want it to run and to ask %q:\n%s", name, h.known[name], want, h.docker.Print())
		}
	}
	if !slices.Equal(h.starts, starts) {
		h.t.Errorf("the run has started %q, want %q", h.starts, starts)
	}
	h.starts = nil
}

func TestANewAddressRestartsTheServicesThatDependOnIt(t *testing.T) {
	h := newProxyHost(t)
	h.docker.Quit("shop-import-1")
	applytest.Says(t, h.plan(proxied("2")),
		"1 of 4 services, and perhaps 2 more", "restart proxy: only if web gets another address", "restart front: only if proxy gets another address")
	h.MustApply(t, proxied("2"))
	h.wantServing("db:2", "proxy:1", "front:1")
	h.wantSettled(proxied("2"))
}

func TestTheSameAddressRestartsNobody(t *testing.T) {
	h := newProxyHost(t)
	h.MustApply(t, proxied("2"))
	h.wantServing("db:2")
	h.MustApply(t, proxied("1"))
	h.wantServing("db:1")
	h.crashes = "db:2"
	h.fails(apply.Options{Scroll: proxied("2")})
	h.wantServing("db:2", "db:1")
}

func TestANewAddressInAnUndoOrARollbackRestartsThemToo(t *testing.T) {
	h := newProxyHost(t)
	h.docker.Quit("shop-import-1")
	h.crashes = "db:2"
	applytest.Says(t, h.fails(apply.Options{Scroll: proxied("2")}), "its changes were undone")
	h.wantServing("db:2", "db:1", "proxy:1", "front:1")

	h = newProxyHost(t)
	h.MustApply(t, proxied("2"))
	h.docker.Quit("shop-import-1")
	h.starts = nil
	if report, err := h.ApplyAs(context.Background(), rollbackTo(1), nil); err != nil || report.Partial() {
		t.Fatalf("the rollback fails: %v %+v", err, applytest.Failures(report))
	}
	h.wantServing("db:1", "proxy:1", "front:1")
}

func TestAnUndoStartsAProxyThatItsRestartHasStopped(t *testing.T) {
	h := newProxyHost(t)
	h.docker.Quit("shop-import-1")
	runs := h.docker.Runs
	h.docker.Runs = func(image, mounted string) bool {
		if slices.Equal(h.starts, []string{"db:2"}) {
			h.docker.Quit("shop-web-1") // just before the proxy looks it up
		}
		return runs(image, mounted)
	}
	applytest.Says(t, h.fails(apply.Options{Scroll: proxied("2")}), "its changes were undone")
	h.wantServing("db:2", "proxy:1", "db:1", "proxy:1", "front:1")
}

func TestAJobAndANewServiceRestartNobody(t *testing.T) {
	h := newShopHost(t)
	const web = "web: {image: 'app:1', depends_on: {init: {}}}"
	h.MustApply(t, shopWith("web: {image: 'app:1'}"))
	for _, image := range []string{"db:1", "db:2"} {
		h.starts = nil
		h.MustApply(t, shopWith(web, "init: {image: '"+image+"'}"))
		if !slices.Equal(h.starts, []string{image}) {
			t.Errorf("the run has started %q, want only %s", h.starts, image)
		}
		h.docker.Quit("shop-init-1")
	}
}

func TestAnAddressThatAServiceGetsDuringTheWatchCounts(t *testing.T) {
	h := newProxyHost(t)
	arrange := h.Arrange
	h.Arrange = func(opened *host.Host) {
		arrange(opened)
		opened.Sleep = func(context.Context, time.Duration) error {
			if slices.Equal(h.starts, []string{"db:2"}) {
				h.docker.Quit("shop-import-1")
				h.docker.Run(nil, "docker", "restart", "shop-web-1") // as its restart policy would
			}
			return nil
		}
	}
	h.MustApply(t, proxied("2"))
	h.wantServing("db:2", "db:2", "proxy:1", "front:1")
}
