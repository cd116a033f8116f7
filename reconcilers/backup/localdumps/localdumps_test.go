package localdumps

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestAPartialDumpDeletesNoWholeOne(t *testing.T) {
	dir := dumpsDir{t.TempDir(), ".dump"}
	const others = "2001-01-01T000000Z.sql.gz before-restore-1.dump mine.dump"
	for name := range strings.FieldsSeq(others) {
		os.WriteFile(filepath.Join(dir.path, name), nil, 0o600)
	}
	for _, step := range []struct {
		year    int
		isWhole bool
		want    string
	}{
		{2011, true, "2011"},
		{2012, true, "2011 2012"},
		{2013, false, "2011 2012 2013.partial"},
		{2014, false, "2011 2012 2013.partial 2014.partial"},
		{2015, false, "2011 2012 2014.partial 2015.partial"},
		{2016, true, "2012 2016"},
		{2010, true, "2010 2016"}, // the clock was set back
	} {
		if err := dir.writeUnfinished(func(*os.File) error { return nil }); err != nil {
			t.Fatal(err)
		}
		if _, err := dir.keep(time.Date(step.year, 2, 3, 4, 5, 6, 0, time.UTC), step.isWhole, 2); err != nil {
			t.Fatal(err)
		}
		files, _ := filepath.Glob(dir.path + "/*")
		got := strings.NewReplacer(dir.path+"/", "", "-02-03T040506Z.partial.dump", ".partial", "-02-03T040506Z.dump", "").Replace(strings.Join(files, " "))
		if want := strings.Replace(others, " ", " "+step.want+" ", 1); got != want {
			t.Errorf("after %d, the files are %s, want %s", step.year, got, want)
		}
	}
}

func TestDumpsOfOneSecondDoNotReplaceEachOther(t *testing.T) {
	dir, now := dumpsDir{t.TempDir(), ".dump"}, time.Now()
	for _, text := range []string{"deleted ", "deleted too ", "first ", "second ", "third"} {
		if err := os.WriteFile(dir.unfinished(), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := dir.keep(now, true, 3); err != nil {
			t.Fatal(err)
		}
	}
	var got []byte
	files, _ := filepath.Glob(dir.path + "/*")
	for _, file := range files {
		text, _ := os.ReadFile(file)
		got = append(got, text...)
	}
	if string(got) != "first second third" {
		t.Errorf("in the order of their names, the dumps hold %q", got)
	}
}
