package cli

import (
	"strconv"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

func (v *vault) set(code int, input string, args ...string) string {
	v.T.Helper()
	cmd := v.command("", append([]string{"set"}, args...)...)
	cmd.Stdin = strings.NewReader(input)
	a := v.Finish(cmd)
	if a.Code != code {
		v.T.Fatalf("golem vars set %v: exit %d, want %d\n%s", args, a.Code, code, a.Stderr)
	}
	return a.Stdout + a.Stderr
}

func TestVarsSetStoresTheTextAndShowPrintsIt(t *testing.T) {
	t.Parallel()
	v := newVault(t)
	for input, literal := range map[string]string{
		"${a} \"b\"\n": `"$${a} \"b\""`, "42": `"42"`, " a \n": `" a "`, "a\nb\n": `"a\nb\n"`, "\uFEFFc\r\n": `"c"`, "c\r\nd\r\n": `"c\nd\n"`,
	} {
		v.set(0, input, varsFile, "other")
		want := oldVars + "other = " + literal + "\n"
		v.holds("ann", varsFile, want)
		if shown := v.Finish(v.command("", "show", varsFile)); shown.Stdout != want || shown.Stderr != "" {
			t.Errorf("show prints %q and %q", shown.Stdout, shown.Stderr)
		}
	}
	before := v.Read(varsFile)
	if harness.Says(t, v.set(0, "old secret", varsFile, "token"), "is unchanged"); v.Read(varsFile) != before {
		t.Error("a file without a change was written")
	}
	v.set(0, "${a}", "repo/new.json", "a")
	v.holds("ann", "repo/new.json", "{\n  \"a\": \"${a}\"\n}\n")
}

func TestVarsReadsFilesWithCRLFAndABOM(t *testing.T) {
	t.Parallel()
	v := newVault(t)
	for _, name := range []string{varsFile, "repo/recipients.txt", "ann"} {
		v.Write(name, "\uFEFF"+strings.ReplaceAll(v.Read(name), "\n", "\r\n"))
	}
	v.want(0, "", "rekey", "--check")
	v.set(0, "new secret", varsFile, "token")
	harness.Says(t, v.Finish(v.command("", "show", varsFile)).Stdout, newVars)
}

func TestVarsSetShowAndMergeRefuseBadInputAndChangeNothing(t *testing.T) {
	t.Parallel()
	v := newVault(t)
	v.sh(`echo '{"a": 1}' >repo/a.json; echo 'apt "git" {}' >repo/main.hcl`)
	const sums = "find repo -type f | sort | xargs cksum"
	before := v.sh(sums)
	for _, c := range []struct{ input, file, name, says string }{
		{"\n", varsFile, "token", "is empty"},
		{"a\xff", varsFile, "token", "is not UTF-8 text"},
		{"e\u0301", varsFile, "token", "normal form C"},
		{strings.Repeat("a", 1<<20+1), varsFile, "token", "larger than 1 MiB"},
		{"a", varsFile, "token=hunter2", "NAME is a variable's name"},
		{"a", "", "token", "a name is empty"},
		{"a", "repo/main.hcl", "token", "no valid file of variables"},
	} {
		said := v.set(1, c.input, c.file, c.name)
		harness.SaysAll(t, said, c.says, "hint:")
		harness.Hides(t, "hunter2", said)
	}
	cmd := v.command("", "set", varsFile, "token")
	cmd.Stdin = harness.NewTerminal(t, 80).Tty
	harness.Says(t, v.Finish(cmd).Stderr, "standard input is a terminal")
	for args, says := range map[string]string{
		"show repo/none": "there is no such file", "show repo": "not a regular file", "rekey --check --force": "does not go with --force",
		"merge F F": "three files", "merge F F repo/none": "there is no such file", "merge F F repo/a.json": "the other is JSON",
	} {
		harness.SaysAll(t, v.want(1, "", strings.Fields(strings.ReplaceAll(args, "F", varsFile))...), says, "hint:")
	}
	if v.sh(sums) != before {
		t.Error("a file has changed")
	}
}

func TestRekeyCheckFindsEveryChangeOfTheRecipientsWithoutAKey(t *testing.T) {
	t.Parallel()
	steady.NeedPrograms(t, "ssh-keygen")
	v := newVault(t)
	v.sh("age-keygen -o cid; for k in ann bob cid; do age-keygen -y $k >$k.pub; done; ssh-keygen -q -t ed25519 -N '' -f dan; cut -d' ' -f1,2 dan.pub >bare.pub")
	v.sh("cat ann.pub bob.pub dan.pub >repo/recipients.txt; mv " + varsFile + " repo/shop.age; echo backup | age -R ann.pub -o repo/backup.age")
	v.want(0, "", "rekey")
	before := v.Read("repo/shop.age")
	v.key = ""
	for _, c := range []struct {
		keys string
		code int
		says string
	}{
		{"bare.pub bob.pub ann.pub bob.pub", 0, "1 file has the recipients of recipients.txt."},
		{"ann.pub dan.pub", 3, "repo/shop.age: 1 key that is not in repo/recipients.txt can read it."},
		{"ann.pub bob.pub dan.pub cid.pub", 3, "repo/shop.age: the key in line 4 of repo/recipients.txt cannot read it."},
		{"ann.pub cid.pub dan.pub", 3, "can read it, and the key in line 2"},
	} {
		v.sh("cat " + c.keys + " >repo/recipients.txt")
		harness.SaysAll(t, v.want(c.code, "", "rekey", "--check"), c.says, "repo/backup.age is left out")
	}
	if v.Read("repo/shop.age") != before {
		t.Error("the check has changed the file")
	}
}

func TestRekeyCheckPassesAFileFromAgeOnlyIfItIsCertain(t *testing.T) {
	t.Parallel()
	steady.NeedPrograms(t, "ssh-keygen")
	v := newVault(t)
	v.sh("for k in ann bob; do age-keygen -y $k >$k.pub; done; for k in dan eve; do ssh-keygen -q -t ed25519 -N '' -f $k; done")
	for i, c := range []struct {
		file, list string
		code       int
		says       string
	}{
		{"ann.pub dan.pub", "ann.pub dan.pub", 0, "1 file has"},
		{"ann.pub dan.pub", "ann.pub eve.pub", 3, "the key in line 2"},
		{"ann.pub bob.pub", "ann.pub", 3, "1 key that is not in"},
		{"ann.pub bob.pub", "ann.pub bob.pub", 3, "cannot tell who can read it"},
	} {
		file := "repo/" + strconv.Itoa(i) + ".hcl"
		v.sh("cat " + c.file + " >list; echo 'a = 1' | age -R list -o " + file + "; cat " + c.list + " >repo/recipients.txt")
		harness.Says(t, v.want(c.code, "", "rekey", "--check", file), c.says)
	}
}

func TestWithNameOnlyAScrollWithoutSecretsSkipsALockedFile(t *testing.T) {
	t.Parallel()
	v := newVault(t)
	v.sh("mv " + varsFile + " shop.age")
	v.Write("golem.hosts.hcl", "host \"host1\" {\n  scrolls = [\"blog\", \"shop\"]\n  var_files = [\"shop.age\"]\n}\n")
	v.Write("blog/main.hcl", "name = lower(\"BLOG\")\nvariable \"text\" { default = \"hello\" }\nfile \"/etc/blog\" { content = var.text }\n")
	v.Write("shop/main.hcl", "name = \"shop\"\nvariable \"token\" {\n  sensitive = true\n  default = \"\"\n}\nfile \"/etc/shop\" { content = var.token }\n")
	for key, why := range map[string]string{"": "no key was given", "bob": "no key in bob opens it"} {
		v.Env = []string{"GOLEM_IDENTITY=" + key}
		a := v.Want(0, "apply", "--auto-approve", "--name", "blog")
		harness.Says(t, a.Stdout+a.Stderr, "shop.age is skipped")
		for _, args := range []string{"--name shop", "blog", "--name blog --var-file shop.age"} {
			harness.Says(t, v.Want(1, strings.Fields("plan "+args)...).Stderr, why)
		}
	}
	harness.Says(t, v.Read("tree/etc/blog"), "hello")
	v.Env = []string{"GOLEM_IDENTITY=bob"}
	v.sh("cp shop.age blog/own.auto.vars.hcl")
	harness.Says(t, v.Want(1, "plan", "--name", "blog").Stderr, "own.auto.vars.hcl: no key in bob opens it")
	v.sh("rm blog/own.auto.vars.hcl; sed -i 3d shop.age")
	harness.Says(t, v.Want(1, "plan", "--name", "blog").Stderr, "it is damaged")
}
