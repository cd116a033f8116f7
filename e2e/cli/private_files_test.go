package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

const (
	password   = "zq81hunter2top"
	privateKey = `-----BEGIN PRIVATE KEY-----\n` + password + `AAAAAAAAAAAAAAAA\n-----END PRIVATE KEY-----\n`
	secretFile = "/etc/app.conf"
)

// secretExpressions are the expressions that give a secret. OUTSIDE is a file outside the scroll's directory that only its owner may read.
var secretExpressions = []string{`sensitive("` + password + `")`, `trimspace(file("OUTSIDE"))`, `trimspace(templatefile("OUTSIDE", {}))`, `trimspace(data.file.d.content)`}

// secretWays put a secret, or VALUE, into secretFile. META stands for the file's mode, owner and group.
var secretWays = []string{
	"file \"FILE\" {\ncontent = VALUE\nMETA}",
	"file \"FILE\" {\ncontent_base64 = base64encode(VALUE)\nMETA}",
	"file \"FILE\" {\ncontent = VALUE\noverwrite = false\nMETA}",
	"file \"FILE\" {\ncontent = \"" + password + "\"\nsensitive = true\nMETA}",
	"file \"FILE\" {\ncontent = \"" + privateKey + "\"\nMETA}",
	"file \"FILE\" {\nsource = \"key.pem\"\nMETA}",
	"file \"FILE\" {\nsource = \"OUTSIDE\"\nMETA}",
	"file \"FILE\" {\nsource = \"../../OUTSIDE_NAME\"\nMETA}",
	"file \"FILE\" {\nsource = \"link\"\nMETA}",
	"file \"FILE\" {\ncontent = \"a=b\\n\"\nMETA}\nline \"l\" {\npath = \"FILE\"\nmatch = \"^pw\"\nline = \"pw=${VALUE}\"\n}",
	"line \"l\" {\npath = \"FILE\"\nmatch = \"^pw\"\nline = \"pw=${VALUE}\"\n}\nPART",
	"region \"r\" {\npath = \"FILE\"\ncontent = VALUE\n}\nPART",
	"region \"r\" {\npath = \"FILE\"\ncontent = \"" + privateKey + "\"\n}\nPART",
	"entry \"e\" {\npath = \"FILE\"\nformat = \"env\"\nkey = \"PW\"\nvalue = VALUE\n}\nPART",
}

// privateBox has its scroll in a directory of its own, with the files that secretWays name.
func privateBox(t *testing.T) *harness.Box {
	b := harness.NewBox(t)
	b.Scroll = filepath.Join(b.Dir, "repo/site/main.hcl")
	b.Write("repo/site/key.pem", strings.ReplaceAll(privateKey, `\n`, "\n"))
	for _, name := range []string{"private.cnf", "tree/etc/token"} {
		b.Write(name, password+"\n")
		b.Must(os.Chmod(filepath.Join(b.Dir, name), 0o600))
	}
	b.Must(os.Symlink("../../private.cnf", filepath.Join(b.Dir, "repo/site/link")))
	return b
}

func declareSecret(b *harness.Box, blocks string) {
	blocks = strings.NewReplacer("OUTSIDE_NAME", "private.cnf", "OUTSIDE", b.Dir+"/private.cnf", "FILE", secretFile).Replace(blocks)
	b.Write("repo/site/main.hcl", "name = \"web\"\ndata \"file\" \"d\" { path = \"/etc/token\" }\n"+blocks+"\n")
}

func wantMode(b *harness.Box, want os.FileMode, when string) {
	b.T.Helper()
	info, err := os.Stat(b.Tree + secretFile)
	b.Must(err)
	if info.Mode() != want {
		b.T.Fatalf("%s, the mode is %04o, want %04o:\n%s", when, info.Mode(), want, b.Read("repo/site/main.hcl"))
	}
}

func TestLawNoOtherUserReadsASecretUnlessTheModeSaysSo(t *testing.T) {
	t.Parallel()
	draw := steady.Rand(t, 47)
	for i := range max(3*len(secretWays), steady.Draws(6*len(secretWays))) {
		way, value := secretWays[i%len(secretWays)], secretExpressions[draw.IntN(len(secretExpressions))]
		found := []os.FileMode{0, 0o644, 0o640}[i/len(secretWays)%3]
		mode := []os.FileMode{0, 0, 0, 0o644, 0o400}[draw.IntN(5)]
		hasOwner, hasGroup := draw.IntN(2) == 0, draw.IntN(2) == 0
		t.Run(strconv.Itoa(i), func(t *testing.T) {
			checkSecretsWay(privateBox(t), strings.ReplaceAll(way, "VALUE", value), found, mode, hasOwner, hasGroup)
		})
	}
}

// checkSecretsWay applies one way on a host whose file has the mode found, or is missing for 0. A mode of 0 is not written.
func checkSecretsWay(b *harness.Box, way string, found, mode os.FileMode, hasOwner, hasGroup bool) {
	meta, want := "", os.FileMode(0o600)
	if hasOwner {
		meta += fmt.Sprintf("owner = \"%d\"\n", os.Getuid())
	}
	if hasGroup {
		meta, want = meta+fmt.Sprintf("group = \"%d\"\n", os.Getgid()), 0o640
	}
	if found != 0 {
		b.Write("tree"+secretFile, "a=b\n")
		b.Must(os.Chmod(b.Tree+secretFile, found))
		want = found
	}
	if mode != 0 {
		meta, want = meta+fmt.Sprintf("mode = \"%04o\"\n", mode), mode
	}
	declare := func(meta, more string) {
		part := ""
		if meta != "" {
			part = "file \"FILE\" {\n" + meta + "}\n"
		}
		declareSecret(b, strings.NewReplacer("META", meta, "PART", part).Replace(way)+more)
	}
	declare(meta, "")
	before := b.Print()
	keepsFound := found != 0 && strings.Contains(way, "overwrite")
	if found == 0o644 && mode == 0 && !keepsFound {
		said := b.Want(1, "apply", "--auto-approve", b.Scroll).Stderr
		b.Same("after the refusal", before)
		harness.Hides(b.T, password, said)
		if cure := harness.Cures(b.T, said)[0]; strings.Contains(cure, "file ") {
			declare(meta, cure)
		} else {
			declare(meta+cure+"\n", "")
		}
		want = 0o600
	}
	harness.Hides(b.T, password, b.Want(0, "plan", "--verbose", b.Scroll).Stdout+b.Apply().Stdout)
	wantMode(b, want, "after the apply")
	if hasSecret := strings.Contains(b.Read("tree"+secretFile), password); hasSecret == keepsFound {
		b.T.Fatalf("the file has the secret: %v", hasSecret)
	}
	b.Want(0, "plan", "--detailed-exitcode", b.Scroll)
	b.Want(0, "status")
	harness.Hides(b.T, password, b.Destroy().Stdout)
	b.Same("after the destroy", before)
}

const (
	secretLine    = "line \"l\" {\npath = \"FILE\"\nmatch = \"^pw\"\nline = \"pw=${sensitive(\"" + password + "\")}\"\n}\n"
	publicLine    = "line \"p\" {\npath = \"FILE\"\nline = \"a=b\"\n}\n"
	secretContent = "file \"FILE\" {\ncontent = sensitive(\"" + password + "\")\n"
)

func TestTheModeOfGolemsOwnFileFollowsItsGlyphs(t *testing.T) {
	t.Parallel()
	group := fmt.Sprintf("group = \"%d\"\n}\n", os.Getgid())
	type version struct {
		blocks string
		mode   os.FileMode
	}
	for _, life := range [][]version{
		{{secretContent + "}", 0o600}, {secretContent + group, 0o640}, {secretContent + "mode = \"0644\"\n}", 0o644}, {secretContent + "}", 0o600}, {`file "FILE" { content = "a" }`, 0o644}},
		{{publicLine + secretLine, 0o600}, {publicLine + secretLine + "file \"FILE\" {\n" + group, 0o640}, {secretLine, 0o600}, {publicLine, 0o644}},
		{{"scroll \"a\" {\n" + publicLine + "}\nscroll \"b\" {\n" + secretLine + "}", 0o600}},
	} {
		b := privateBox(t)
		for i, v := range life {
			declareSecret(b, v.blocks)
			b.Apply()
			wantMode(b, v.mode, "in version "+strconv.Itoa(i))
		}
		for i := len(life) - 2; i >= 0; i-- {
			b.Want(0, "rollback", "--auto-approve", "--name", "web", "--to", strconv.Itoa(i+1))
			wantMode(b, life[i].mode, "back in version "+strconv.Itoa(i))
		}
	}
}

func TestARepairAndARollbackKeepTheRecordedModeOfAFileWithASecret(t *testing.T) {
	t.Parallel()
	b := privateBox(t)
	const open = "file \"FILE\" {\ncontent = \"" + password + "\"\n"
	declareSecret(b, open+"}")
	b.Apply()
	declareSecret(b, open+"sensitive = true\n}") // as on a host that golem 1.6.0 has set up
	b.Apply()
	harness.SaysAll(t, b.Want(3, "status").Stdout, "harm", "every user can read its secret", `mode = "0600"`)
	b.Must(os.Remove(b.Tree + secretFile))
	b.Apply()
	wantMode(b, 0o644, "after the repair")
	declareSecret(b, `file "/etc/other" { content = "" }`)
	b.Apply()
	b.Want(0, "rollback", "--auto-approve", "--name", "web")
	wantMode(b, 0o644, "after the rollback")

	declareSecret(b, open+"sensitive = true\n}")
	b.Apply()
	b.Must(os.Chmod(b.Tree+secretFile, 0o600))
	b.Want(0, "plan", "--detailed-exitcode", b.Scroll)
	declareSecret(b, strings.Replace(secretContent, password, "another", 1)+"}")
	b.Apply()
	b.Want(0, "rollback", "--auto-approve", "--name", "web")
	wantMode(b, 0o600, "after the rollback of a file that was closed by hand")
}

func TestARefusedLeafStopsOnlyItselfAndTheLeavesThatNeedIt(t *testing.T) {
	t.Parallel()
	b := privateBox(t)
	b.Write("tree"+secretFile, "a=b\n")
	leaves := func(cure string) string {
		return "scroll \"app\" {\n" + secretLine + "file \"/etc/beside\" { content = \"\" }\n" + cure + "\n}\n" +
			"scroll \"later\" {\nneeds = [\"app\"]\nfile \"/etc/later\" { content = \"\" }\n}\nscroll \"motd\" {\nfile \"/etc/motd\" { content = \"hi\" }\n}"
	}
	declareSecret(b, leaves(""))
	planned := b.Want(1, "plan", "--out", b.Dir+"/saved", b.Scroll)
	harness.SaysAll(t, planned.Stdout, "file:/etc/motd", "Refused, and left as it is: app. These wait for it: later.")
	harness.SaysAll(t, b.Want(1, "plan", "--json", b.Scroll).Stdout, `"refused": true`, `"hint": "write one of these`)
	harness.SaysAll(t, b.Want(3, "apply", "--auto-approve", b.Scroll).Stdout, "refused; nothing of it was changed", "every user could read the secret", `file "/etc/app.conf" { mode = "0600" }`)
	for name, exists := range map[string]bool{"tree/etc/motd": true, "tree/etc/beside": false, "tree/etc/later": false, "saved": false} {
		if _, err := os.Stat(filepath.Join(b.Dir, name)); (err == nil) != exists {
			t.Errorf("%s: %v", name, err)
		}
	}
	declareSecret(b, leaves(harness.Cures(t, planned.Stderr)[0]))
	b.Apply()
	declareSecret(b, leaves(""))
	harness.Says(t, b.Want(3, "apply", "--auto-approve", b.Scroll).Stdout, "without it, the file's mode would return to 0644")
	wantMode(b, 0o600, "after the refusal of a removal")
	b.Destroy()
	wantMode(b, 0o644, "after the destroy")
}

func TestAFileWithoutASecretOrInAClosedDirectoryMeetsNoRefusal(t *testing.T) {
	t.Parallel()
	b := privateBox(t)
	b.Write("tree"+secretFile, "a=b\n")
	b.Write("tree/etc/closed/conf", "a=b\n")
	b.Write("repo/shared/motd", "hello\n")
	b.Write("repo/site/own", "hello\n")
	for name, mode := range map[string]os.FileMode{"tree/etc/closed": 0o750, "repo": 0o700, "repo/site/own": 0o600} {
		b.Must(os.Chmod(filepath.Join(b.Dir, name), mode))
	}
	for _, content := range []string{`source = "../shared/motd"`, `source = "own"`, `content = "${file("own")}${filesha256("OUTSIDE")}"`} {
		declareSecret(b, `file "FILE" { `+content+" }\n"+strings.Replace(secretLine, "FILE", "/etc/closed/conf", 1))
		b.Apply()
		wantMode(b, 0o644, "with "+content)
	}
	b.Want(0, "status")
}

func TestAnEmptySecretFromTheEnvironmentIsRefusedUnlessThatIsItsDefault(t *testing.T) {
	t.Parallel()
	b := privateBox(t)
	declare := func(line string) {
		declareSecret(b, "variable \"pw\" {\nsensitive = true\n"+line+"\n}\nfile \"FILE\" { content = \"requirepass ${var.pw}\" }")
	}
	declare("")
	b.Want(0, "apply", "--auto-approve", "--var", "pw=first", b.Scroll)
	b.Env = []string{"GOLEM_VAR_pw="}
	said := b.Want(1, "apply", "--auto-approve", b.Scroll).Stderr
	declare(`default = "other"`)
	harness.Says(t, b.Want(1, "validate", "--var", "pw=", b.Scroll).Stderr, "from --var, is empty")
	if got := b.Read("tree" + secretFile); got != "requirepass first" {
		t.Errorf("the file has %q", got)
	}
	b.Destroy()
	declare(harness.Cures(t, said)[0])
	b.Apply()
}

func TestOnlyAnOpenModeOrAPublicValueLetsASecretIntoAnOpenFile(t *testing.T) {
	t.Parallel()
	b := privateBox(t)
	b.Write("tree"+secretFile, "a=b\n")
	declareSecret(b, "scroll \"first\" {\n"+secretLine+"}\nscroll \"second\" {\nfile \"FILE\" { mode = \"0600\" }\n}")
	harness.Says(t, b.Want(1, "plan", b.Scroll).Stderr, "every user could read the secret") // until the second leaf runs
	const line = "line \"l\" {\npath = \"FILE\"\nmatch = \"^pw\"\nline = %s(trimspace(file(\"OUTSIDE\")))\n}"
	declareSecret(b, fmt.Sprintf(line, "lower"))
	harness.Says(t, b.Want(1, "plan", b.Scroll).Stderr, "wrap it in nonsensitive()")
	declareSecret(b, strings.Replace(fmt.Sprintf(line, "nonsensitive"), "match = \"^pw\"\n", "", 1))
	b.Apply()
}
