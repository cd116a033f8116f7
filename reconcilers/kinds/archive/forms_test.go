package archive_test

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/kinds/archive"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// windowsZip makes a zip as .NET does: without modes. Each file has its name as its content.
func windowsZip(names ...string) []byte {
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	for _, name := range names {
		f, err := w.Create(name)
		if err == nil && !strings.HasSuffix(name, `\`) {
			_, err = f.Write([]byte(name))
		}
		if err != nil {
			panic(err)
		}
	}
	if err := w.Close(); err != nil {
		panic(err)
	}
	return b.Bytes()
}

func testdata(t *testing.T, name string) []byte {
	data, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func named(source string) scrolls.Attrs {
	return scrolls.Attrs{"source": map[string]any{"path": source}}
}

func TestBzip2SingleFilesAndZipsFromWindowsAreListed(t *testing.T) {
	for _, c := range []struct {
		data  []byte
		attrs scrolls.Attrs
		want  string
	}{
		{testdata(t, "app-4.tar.bz2"), named("download"), "/0755 bin/0755 bin/run=5:0755 conf=7:0644"},
		{testdata(t, "conf.bz2"), named("dist/conf.bz2"), "/0755 conf=7:0644"},
		{squeezed([]byte("#!/bin/sh\n"), "gz"), scrolls.Attrs{"source": "https://example.com/tool.gz?raw=1"}, "/0755 tool=10:0755"},
		{squeezed([]byte("\x7fELF"+strings.Repeat("x", 996)), "xz"), named("tool_1.2.xz"), "/0755 tool_1.2=1000:0755"},
		{squeezed(make([]byte, 4096), "zst"), named("disk.img.zst"), "/0755 disk.img=4096:0644"},
		{squeezed(nil, "gz"), named("empty.gz"), "/0755 empty=0:0644"},
		{squeezed([]byte("x"), "gz"), scrolls.Attrs{"source": map[string]any{"path": "/b/dump.gz", scrolls.SourceIsClosed: true}}, "/0755 dump=1:0600"},
		{squeezed(tarball(member{name: strings.Repeat("n", 120), content: "x"}), "gz"), named("a.gz"), "/0755 " + strings.Repeat("n", 120) + "=1:0644"},
		{tarball(member{name: "BZh9", content: "x"}), named("a.tar"), "/0755 BZh9=1:0644"},
		{windowsZip(`a\`, `a\b\c`, `a/d`, `e\`), named("a.zip"), "/0755 a/0755 a/b/0755 a/b/c=5:0644 a/d=3:0644 e/0755"},
		{windowsZip("\x81ber"), named("a.zip"), "/0755 über=4:0644"},
		{zipOf(member{name: `a\b`, content: "x"}), named("a.zip"), "/0755 a/0755 a/b=1:0644"},
	} {
		list, err := entriesIn(c.data, c.attrs, archive.DefaultBounds)
		if err != nil {
			t.Errorf("%s: %v", c.want, err)
		} else if got := shape(list); got != c.want {
			t.Errorf("have %s\nwant %s", got, c.want)
		}
	}
}

func TestNoNameWithBackslashesLeadsOut(t *testing.T) {
	for name, says := range map[string]string{
		`..\up`: "leads out", `a\..\..\up`: "leads out", `a/..\..\up`: "leads out", `\etc\passwd`: "absolute", `\\server\share\f`: "absolute",
		`C:\Windows\f`: "drive", `ok\f`: "twice",
	} {
		_, err := entriesIn(windowsZip("ok/f", name), scrolls.Attrs{}, archive.DefaultBounds)
		if !errors.As(err, new(*archive.HostileError)) || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v, not %q", name, err, says)
		}
	}
}

func TestABrokenOrMisnamedSingleFileIsRefused(t *testing.T) {
	text := squeezed([]byte(strings.Repeat("some text\n", 500)), "gz")
	bz2 := testdata(t, "app-4.tar.bz2")
	for _, c := range []struct {
		data       []byte
		name, says string
	}{
		{text, "app.tar.gz", "named like a tar"},
		{text, "app.tgz", "only if its name ends in"},
		{text, "...gz", "leads out"},
		{text[:len(text)-9], "a.gz", "ends too early"},
		{bz2[:len(bz2)-9], "a.tar.bz2", "ends too early"},
		{squeezed(make([]byte, 1<<20), "gz"), "a.gz", "unpacks to more than"},
	} {
		_, err := entriesIn(c.data, named(c.name), archive.Bounds{Entries: 10, Floor: 1 << 16, Ratio: 2})
		if err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v, not %q", c.name, err, c.says)
		}
	}
}

func TestThePlanCountsTheFilesThatStripDrops(t *testing.T) {
	dotted := tarball(member{name: "./"}, member{name: "./README"}, member{name: "./app/"}, member{name: "./app/bin/f"})
	list, err := entriesIn(dotted, scrolls.Attrs{"strip": json.Number("1")}, archive.DefaultBounds)
	if err != nil || !slices.Equal(list.Dropped, []string{"README"}) {
		t.Fatalf("%+v, %v", list, err)
	}
	h := applytest.NewTempHost(t)
	defer h.Remove()
	report, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("app", applytest.Archive("/srv/app", "app-4.tar.bz2", scrolls.Attrs{"strip": json.Number("1")}))), "law")
	if err != nil {
		t.Fatal(err)
	}
	applytest.Says(t, applytest.PlanText(t, report.Plan), "strip drops 1 file (conf)")
}
