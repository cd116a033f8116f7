package scrolls

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

func TestLoadsThatShareACacheParseEachTextOnce(t *testing.T) {
	dir := write(t, map[string]string{
		"a.hcl":           "variable \"v\" {}\nvariable \"w\" {}\nscroll \"m\" {\n source = \"./m\"\n v = var.v\n}",
		"w.auto.vars.hcl": "w = 1",
		"m/m.hcl":         "variable \"v\" {}\nfile \"/a\" { content = templatefile(\"t\", { v = [{ x = var.v }] }) }",
		"m/t":             `${join("", v[*].x)}`,
	})
	cache := &ParseCache{}
	loadFor := func(host, want string) {
		s, err := loadDir(dir, vars("v="+host), func(o *Options) { o.Parsed = cache })
		if err != nil || s.Glyphs()[0].Attrs["content"] != want {
			t.Errorf("%s: %v, %v", host, s, err)
		}
	}
	var hosts sync.WaitGroup
	for i := range 10 {
		hosts.Go(func() { loadFor(fmt.Sprint(i), fmt.Sprint(i)) })
	}
	hosts.Wait()
	if len(cache.results) != 4 {
		t.Errorf("the cache has %d texts", len(cache.results))
	}
	for key := range cache.results {
		cache.once(key, func() parseResult {
			t.Errorf("%s is parsed again", key.name)
			return parseResult{}
		})
	}
	if err := os.WriteFile(filepath.Join(dir, "m/t"), []byte("edited"), 0o644); err != nil {
		t.Fatal(err)
	}
	loadFor("later", "edited")
}

func TestALongTextLoadsFromAScrollAVariableFileAndATemplate(t *testing.T) {
	text := strings.Repeat("rewrite ^/a%20b/(.*)$ /c%20d/$1?$args permanent;\n", 10_000)
	scroll := "variable \"v\" {}\nfile \"/v\" { content = var.v }\nfile \"/t\" { content = templatefile(\"t\", {}) }\n" +
		"file \"/h\" {\n  content = <<E\n" + text + "E\n}\n"
	s, err := loadDir(write(t, map[string]string{"a.hcl": scroll, "a.auto.vars.hcl": "v = <<E\n" + text + "E\n", "t": text}))
	if err != nil {
		t.Fatalf("%.300v", err)
	}
	for _, g := range s.Glyphs() {
		if g.Attrs["content"] != text {
			t.Errorf("%s: %.100s", g.Key, g.Attrs["content"])
		}
	}
	if formatted, err := Format([]byte(scroll), "a.hcl"); err != nil || string(formatted) != scroll {
		t.Errorf("format: %.300v", err)
	}
}
