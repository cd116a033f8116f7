package modules

import (
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestEachBlockOfTheDeployGuideIsValidWithItsSite(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	in := harness.Call{Dir: b.Dir}
	for _, name := range []string{"app", "python-app", "site"} {
		in.Must(t, 0, "add", name, "server")
	}
	b.Write("server/shop-1.4.tar.gz", "")
	blocks := regexp.MustCompile("(?s)```hcl\n(.*?)```").FindAllStringSubmatch(harness.ReadPage(t, "../../docs/deploy.md"), -1)
	site, recipes, packages := blocks[0][1], blocks[1:len(blocks)-1], blocks[len(blocks)-1][1]
	for _, block := range recipes {
		b.Write("server/main.hcl", packages+block[1]+site)
		if warning := in.Must(t, 0, "validate", "server").Stderr; warning != "" {
			t.Errorf("%s\n%s", block[1], warning)
		}
	}
}

// declareFromGuide declares the block below a heading of the guide, with the test's repository and no policy.
func (h *appHost) declareFromGuide(t *testing.T, heading string, siteInputs ...string) {
	block := regexp.MustCompile("(?s)## " + heading + "\n\n```hcl\n(.*?)```").FindStringSubmatch(harness.ReadPage(t, "../../docs/deploy.md"))[1]
	h.CopyTree(machine.ModulesDir+"/app", machine.Site+"/modules/app")
	block = strings.NewReplacer("https://example.org/shop.git", shopRepository, "example.org", "shop.test", "\n}", "\n"+h.guideInputs+"\n}").Replace(block)
	h.Declare(h.above + block +
		use(h.Machine, "site", "site", append(siteInputs, `domains = ["shop.test"]`, "app = scroll.shop.site")...))
}

func TestWithNothingSetTheGuidesBlockForNodeKeepsBadReleasesFromVisitors(t *testing.T) {
	t.Parallel()
	h := bootExpress(t)
	h.Write(shopRepository+"/.npmrc", "offline=true\n")
	h.declareFromGuide(t, "Node")
	h.release()
	h.rule("a release and its rollback lose no request", func(*testing.T) {
		h.visit(func() {
			h.release()
			h.Golem(0, "rollback", "--auto-approve")
			h.live--
			h.wantLive()
		})
	})
	for _, c := range []struct{ rule, fault, said string }{
		{"an error page", "500", "answers with status 500"},
		{"a crash after the first answer", "late", "planted crash"},
	} {
		h.rule(c.rule, func(*testing.T) {
			h.commit(c.fault)
			h.failsUnseen(c.said)
		})
	}
}

func TestTheGuidesBlockForPHPInstallsWithComposer(t *testing.T) {
	h := newAppHost(bootLanguages(t), "composer")
	h.Sh("export COMPOSER_ALLOW_SUPERUSER=1; cd " + shopRepository + `; composer -nq -d library archive --format=zip --dir=/srv --file=library
rm -r library; composer -nq update --no-install; cp public/index.php public/view.phtml`)
	h.guideInputs = `writable = ["public/page.cache"]`
	h.declareFromGuide(t, "PHP")
	h.release()
	h.visit(h.release)
	h.rule("the source of a template is not served", func(t *testing.T) { harness.Says(t, h.get("/view.phtml"), "404 Not Found") })
	h.rule("an answer may have long headers", func(t *testing.T) { harness.Says(t, h.get("/long"), "200 OK") })
	h.rule("no script runs in a writable path", func(t *testing.T) {
		h.Must("shop-run", "sh", "-c", "echo '<?php echo 6*7;' | tee public/page.cache/index.php public/page.cache/a.txt")
		harness.Says(t, h.get("/page.cache/"), "404 Not Found")
		harness.Says(t, h.get("/page.cache/index.php/a"), "404 Not Found")
		harness.Says(t, h.get("/page.cache/a.txt"), "6*7")
	})
	h.rule("a health path that redirects to an error reaches no visitor", func(t *testing.T) {
		h.guideInputs = `files = { "public/index.php" = "<?php header('Location: /a.php/b');", "public/a.php" = "<?php }" }`
		h.declareFromGuide(t, "PHP")
		h.guideInputs = ""
		h.failsUnseen("/ redirects to /a.php/b, which answers with status 500")
	})
	h.rule("a value of php_pool reaches PHP whole, and a constant stays one", func(t *testing.T) {
		h.guideInputs = `php_pool = { "php_value[session.save_path]" = "2;/var/lib/a=\"b\"\\$${c}", "php_value[error_reporting]" = "E_ERROR | E_WARNING" }
files = { "public/a.php" = "<?php echo ini_get('session.save_path'), ' ', ini_get('error_reporting');" }`
		h.declareFromGuide(t, "PHP")
		h.guideInputs = ""
		h.Apply()
		harness.Says(t, h.get("/a.php"), `2;/var/lib/a="b"\${c} 3`)
	})
	h.rule("extra may set the buffers", func(t *testing.T) {
		h.declareFromGuide(t, "PHP", `extra = "fastcgi_buffers 16 4k;"`)
		h.Apply()
		answers(h.Machine, 80, "shop.test", "/long", "502 Bad Gateway")
	})
}

func TestTheGuidesBlockForRubyInstallsWithBundler(t *testing.T) {
	h := newAppHost(bootLanguages(t), "puma")
	h.Sh("cd " + shopRepository + "; sh " + appFixtures + "/pack-puma.sh")
	h.declareFromGuide(t, "Ruby")
	h.release()
	h.visit(h.release)
	h.rule("an answer may have long headers", func(t *testing.T) { harness.Says(t, h.get("/long"), "200 OK") })
	h.rule("commands read files as UTF-8", func(t *testing.T) {
		harness.Says(t, h.Must("shop-run", "ruby", "-e", "puts Encoding.default_external"), "UTF-8")
	})
}
