package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

// teamShell begins each script of a team. $F is the encrypted file. "readers" replaces its recipients.txt, "put" sets a
// variable, and "on" runs a script on a new branch from the tag base, and commits.
const teamShell = `export HOME=$PWD PATH=$PWD/bin:$PATH GOLEM_IDENTITY=$PWD/ann TMPDIR=$PWD/tmp TERM=dumb GIT_CONFIG_NOSYSTEM=1 GIT_EDITOR=true
unset VISUAL XDG_CONFIG_HOME GIT_DIR GIT_WORK_TREE GIT_INDEX_FILE
exec 2>&1; cd repo; F=web/secrets.auto.vars.hcl
readers() { for key; do age-keygen -y ~/$key; done >web/recipients.txt; }
put() { echo "$2 secret" | golem vars set $F $1; }
on() { git checkout -q -b $1 base; eval "$2"; git add -A; git commit -q -m $1; }
`

// A team is a vault in a real git repository with the manual's settings. Ann and Bob read the file, which has the variables
// a and b. Cid has a key, too, and is the only one in the recipients.txt at the top.
type team struct{ *vault }

func newTeam(t *testing.T) team {
	t.Helper()
	steady.NeedPrograms(t, "git")
	v := team{newVault(t)}
	bin, _ := harness.Binary()
	v.Must(os.Mkdir(filepath.Join(v.Dir, "bin"), 0o755))
	v.Must(os.Symlink(bin, filepath.Join(v.Dir, "bin/golem")))
	settings := harness.Snippet(t, harness.ReadPage(t, "../../docs/secrets.md"), "git")
	v.run(0, `git init -q; git config user.name Ann; git config user.email ann@example.com
`+settings+`
age-keygen -o ~/cid; age-keygen -y ~/cid >recipients.txt; readers ann bob; rm $F; put a first; put b first
git add -A; git commit -q -m base; git tag base`)
	return v
}

// run runs a script in the repository, wants its exit code, and returns its output.
func (v team) run(code int, script string) string {
	v.T.Helper()
	a := v.Finish(v.shell(teamShell + script))
	if a.Code != code {
		v.T.Fatalf("%s: exit %d, want %d\n%s", script, a.Code, code, a.Stdout)
	}
	return a.Stdout
}

func (v team) wantReaders(want string) {
	v.T.Helper()
	got := v.run(0, `for key in ann bob cid; do if age -d -i ~/$key $F >/dev/null 2>&1; then echo $key; fi; done`)
	if got = strings.Join(strings.Fields(got), " "); got != want {
		v.T.Errorf("the readers are %q, want %q", got, want)
	}
}

// wantNoSecretOnDisk searches the home, the directory for temporary files, the work tree, and git's objects.
func (v team) wantNoSecretOnDisk() {
	v.T.Helper()
	if found := v.run(0, `grep -rl ' secret"' ~ || true; git cat-file --batch-all-objects --batch | grep -a ' secret"' || true`); found != "" {
		v.T.Errorf("clear text is in: %s", found)
	}
}

const mergedVars = "a = \"our secret\"\nb = \"their secret\"\n"

func TestGitMergesDifferentVariablesOfAnEncryptedFile(t *testing.T) {
	t.Parallel()
	for _, merge := range []string{"git merge theirs", "cd web; git rebase theirs", "git cherry-pick theirs"} {
		v := newTeam(t)
		v.run(0, `on theirs 'put b their'; on ours 'put a our'`)
		if said := v.run(0, merge); strings.Contains(said, "note:") {
			t.Errorf("%s: %s", merge, said)
		}
		v.holds("bob", varsFile, mergedVars)
		v.wantReaders("ann bob")
		harness.Says(t, v.run(0, "golem vars rekey --check; git diff base"), `-b = "first secret" +a = "our secret"`)
		v.wantNoSecretOnDisk()
	}
}

func TestTheSameVariableGivesAConflictAndNoClearTextOnADisk(t *testing.T) {
	t.Parallel()
	v := newTeam(t)
	said := v.run(1, `on theirs 'put a their; put b their'; on ours 'put a our'; git merge theirs`)
	harness.SaysAll(t, said, "merge web/secrets.auto.vars.hcl: both sides have changed the variable a hint:", "golem vars edit web/secrets.auto.vars.hcl", "CONFLICT")
	harness.Hides(t, " secret", said)
	v.wantNoSecretOnDisk()
	v.wantReaders("ann bob")

	v.Write("repo/web/main.hcl", "name = \"web\"\nvariable \"a\" {}\nvariable \"b\" {}\n")
	for _, command := range []string{"golem validate web", "put c new"} {
		said = v.run(1, command)
		harness.Says(t, said, "File has git's conflict marks")
		harness.Hides(t, "r secret", said)
	}
	v.run(0, `EDITOR="sed -i '/^[<=>]/d; /^a.*their/d'" golem vars edit $F; git add $F; git commit -q`)
	v.holds("bob", varsFile, mergedVars)
	v.wantNoSecretOnDisk()
}

func TestAMergeGivesNoAccessToAKeyThatABranchHasRemoved(t *testing.T) {
	t.Parallel()
	const rekey = "; golem vars rekey"
	for name, c := range map[string]struct {
		ours, theirs, readers string
		needsRekey            bool
	}{
		"they remove":               {"", "readers ann" + rekey, "ann", false},
		"we remove":                 {"readers ann" + rekey, "", "ann", false},
		"we remove without a rekey": {"readers ann", "", "ann", false},
		"we add":                    {"readers ann bob cid" + rekey, "", "ann bob cid", false},
		"we add, and they remove":   {"readers cid ann bob" + rekey, "readers ann" + rekey, "ann cid", false},
		"they replace":              {"", "readers ann cid" + rekey, "ann", true},
		"only their header adds":    {"", "readers ann bob cid" + rekey + "; readers ann bob", "ann bob", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			v := newTeam(t)
			said := v.run(0, "on theirs 'put b their; "+c.theirs+"'; on ours 'put a our; "+c.ours+"'; git merge theirs")
			v.holds("ann", varsFile, mergedVars)
			v.wantReaders(c.readers)
			if strings.Contains(said, "Then run: golem vars rekey web/secrets.auto.vars.hcl") != c.needsRekey {
				t.Errorf("the merge says:\n%s", said)
			}
			if !c.needsRekey {
				v.run(0, "golem vars rekey --check")
			}
		})
	}
}

func TestAMergeInDoubtAboutAKeyLeavesItOutAndStops(t *testing.T) {
	t.Parallel()
	v := newTeam(t)
	said := v.run(1, `on theirs 'put b their; readers ann cid; golem vars show $F | age -a -R web/recipients.txt >new; mv new $F'
on ours 'put a our'; git merge theirs`)
	harness.SaysAll(t, said, "cannot tell who may read the result", "golem vars rekey web/secrets.auto.vars.hcl && git add")
	v.wantReaders("ann")
	v.run(0, "golem vars rekey $F && git add $F; git commit -q")
	v.holds("cid", varsFile, mergedVars)
	v.wantReaders("ann cid")
}

func TestAMergeThatCannotBeDoneKeepsOurFileAndCanBeRepeated(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ theirs, key, says string }{
		{"", "", "web/secrets.auto.vars.hcl (base): it is encrypted, and no key was given"},
		{"readers cid; golem vars rekey --force", "~/both", "your key is not among those in web/recipients.txt that both sides keep"},
	} {
		v := newTeam(t)
		said := v.run(1, "cat ~/ann ~/cid >~/both; on theirs 'put b their; "+c.theirs+"'; on ours 'put a our'; GOLEM_IDENTITY="+c.key+" git merge theirs")
		harness.SaysAll(t, said, c.says, "git checkout --merge web/secrets.auto.vars.hcl")
		v.run(0, "git show ours:$F | cmp - $F; GOLEM_IDENTITY=~/both git checkout --merge $F; golem vars rekey --check")
		v.holds("both", varsFile, mergedVars)
	}
}

func TestGitMergesNewFilesClearFilesAndBranchesWithTwoAncestors(t *testing.T) {
	t.Parallel()
	v := newTeam(t)
	said := v.run(0, `N=web/new.auto.vars.hcl; echo 'x = 1' >clear.auto.vars.hcl; git add -A; git commit -q -m clear; git tag -f base
on theirs 'put b their; (F=$N; put b their); echo "z = 3" >>clear.auto.vars.hcl'
on ours 'put a our; (F=$N; put a our); echo "y = 2" >>clear.auto.vars.hcl'
git tag first; git merge theirs; git checkout theirs; git merge first; put c their; git commit -qam c
git checkout ours; put b newer; git commit -qam b; git merge theirs; golem vars rekey --check`)
	harness.Hides(t, "hint:", said) // git ignores a failed merge of the ancestors
	v.holds("bob", "repo/web/new.auto.vars.hcl", mergedVars)
	v.holds("bob", varsFile, "a = \"our secret\"\nb = \"newer secret\"\nc = \"their secret\"\n")
	harness.Says(t, v.sh("sort repo/clear.auto.vars.hcl"), "x = 1 y = 2 z = 3")
}

func TestAFileWithConflictMarksIsCalledThat(t *testing.T) {
	t.Parallel()
	v := newTeam(t)
	v.Write("repo/web/main.hcl", "name = \"web\"\n")
	v.Write("repo/golem.hosts.hcl", "host \"web1\" { scroll = \"web\" }\n")
	v.run(1, `on theirs 'put b their'; on ours 'put a our'; echo '* merge=text' >.git/info/attributes; git merge theirs`)
	v.run(0, "(echo '<<<<<<< HEAD'; git show ours:$F; echo =======; git show theirs:$F; echo '>>>>>>> theirs') >~/whole.age")
	for _, command := range []string{
		"golem vars show $F", "golem vars edit $F", "put c new", "golem vars rekey", "golem vars rekey --check", "golem validate",
		"GOLEM_IDENTITY= golem validate", "golem vars show ~/whole.age", "mkdir ~/d; cp ~/whole.age ~/d; golem vars rekey ~/d",
	} {
		harness.SaysAll(t, v.run(1, command), "it has git's conflict marks", "git checkout --merge FILE")
	}
	v.run(0, "rm .git/info/attributes; git checkout --merge $F")
	v.holds("bob", varsFile, mergedVars)
	harness.Says(t, v.run(1, "echo ======= >>web/recipients.txt; put c new"), "web/recipients.txt: it has git's conflict marks")
}
