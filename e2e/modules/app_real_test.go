package modules

import (
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

const withTLS = `certificate = { chain = "/root/chain.pem", key = "/root/key.pem" }`

// bootFromNpm boots a host with an application that needs packages of npm, and with the files of withTLS.
func bootFromNpm(t *testing.T, fixture string) *appHost {
	t.Parallel()
	h := newAppHost(machine.BootNode(t), fixture)
	h.AddNpmPackages(shopRepository)
	h.Sh("cd /root; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a -keyout key.pem -out chain.pem 2>&1")
	return h
}

// curl returns the headers and the body of the site's answer by HTTPS.
func (h *appHost) curl(path string, flags ...string) string {
	return h.Run(append([]string{"curl", "-sik", "--resolve", "shop.test:443:127.0.0.1", "https://shop.test" + path}, flags...)...).Stdout
}

func TestSocketIOIsReleasedWithAnOpenWebSocket(t *testing.T) {
	h := bootFromNpm(t, "chat")
	h.path = "/page"
	h.above = shortWaits + use(h.Machine, "tls", "site", `domains = ["tls.test"]`, `proxy = "http://127.0.0.1:3000"`, withTLS)
	h.guideInputs = `stop_timeout = "2s"` + "\n" + machine.OneAttempt
	h.declareFromGuide(t, "Node")
	h.release()
	h.Must("systemd-run", "-p", "StandardOutput=append:/run/greetings", "node", "/opt/app/shop/current/code/client.js", "shop.test")
	wantClientOn := func(greeting string) {
		h.Until("the client is at "+greeting, func() bool { return strings.HasSuffix(h.Run("cat", "/run/greetings").Stdout, greeting+"\n") })
	}
	wantClientOn("release 1 on 3000")

	h.rule("no request is lost, and the client returns from the spare", func(t *testing.T) {
		h.visit(h.release)
		wantClientOn("release 2 on 3001\nrelease 2 on 3000")
		harness.Says(t, h.Must("systemctl", "show", "-P", "TimeoutStopUSec", "shop", "shop-spare"), "1.500000s\n\n1.500000s")
	})
	h.rule("the release knows its commit", func(t *testing.T) {
		head := strings.TrimSpace(h.Must("git", "-C", shopRepository, "rev-parse", "HEAD"))
		harness.Says(t, h.get("/about"), head)
		if machine.Suite == "bullseye" {
			t.Skip("the git of Debian 11 takes no safe.directory from the environment")
		}
		harness.Says(t, h.Must("shop-run", "git", "rev-parse", "HEAD"), head)
	})
	h.rule("server-sent events pass with TLS", func(*testing.T) {
		h.Until("the first event arrives", func() bool {
			return strings.Contains(h.curl("/events", "-HHost: tls.test", "--http1.1", "-m0.5"), "data: first")
		})
	})
	h.commit("500")
	h.rule("the plan names the steps of a release", func(t *testing.T) {
		harness.Says(t, h.Plan(), "Triggered\n  build shop: npm ci (a kept build is reused)\n  try the release on port 3001 (only if needed)\n  switch to the release (only if needed)\n")
	})
	h.rule("a health path that redirects to an error reaches no visitor", func(*testing.T) {
		h.failsUnseen("/ redirects to /page, which answers with status 500")
	})
}

func TestViteIsServedAsASinglePageApplication(t *testing.T) {
	if machine.Suite == "bullseye" {
		t.Skip("Vite needs a newer Node than Debian 11 has")
	}
	h := bootFromNpm(t, "vite")
	h.above = shortWaits
	h.commit("")
	release := func(word string) (script string) {
		h.guideInputs = `env = { NODE_ENV = "production" }` + "\n" + `build_env = { VITE_WORD = "` + word + `" }`
		h.declareFromGuide(t, "A static site", withTLS)
		h.Apply()
		return regexp.MustCompile(`/assets/\S+\.js`).FindString(h.curl("/"))
	}
	first, second := release("first"), release("second")
	for _, c := range []struct{ rule, path, want string }{
		{"a route gets the page", "/about/us", second},
		{"the page is revalidated", "/", "cache-control: no-cache"},
		{"a route is revalidated", "/about", "cache-control: no-cache"},
		{"build_env reaches the build", second, `"second"`},
		{"the scripts of the release before stay", first, `"first"`},
		{"a missing script is no route", "/assets/gone.js", "HTTP/2 404"},
		{"a dot file is no route", "/.env", "HTTP/2 404"},
		{"scripts are compressed", second, "content-encoding: gzip"},
	} {
		h.rule(c.rule, func(t *testing.T) { harness.Says(t, h.curl(c.path, "--compressed"), c.want) })
	}
}

func TestAPageWithAFixedTimeGetsANewETag(t *testing.T) {
	steady.Programs.Only(t, "it makes releases")
	t.Parallel()
	h := &appHost{Machine: machine.BootNode(t), path: "/release"}
	h.declare(`archive = { source = "shop.tar" }`)
	h.afterCommit = "sleep 1; tar --mtime @0 -C " + shopRepository + "/public -cf " + machine.Site + "/shop.tar release" // nginx counts seconds
	h.release()
	old := regexp.MustCompile(`ETag: \S+`).FindString(h.get(h.path))
	h.release()
	if strings.Contains(h.get(h.path), old) {
		t.Errorf("the new page has the old %q", old)
	}
}
