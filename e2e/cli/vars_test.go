package cli

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

const (
	varsFile = "repo/web/secrets.auto.vars.hcl"
	oldVars  = "token = \"old secret\"\n"
	newVars  = "token = \"new secret\"\n"
)

// A vault is a repository with one encrypted file for Ann. Bob has a key, too. The real age encrypts and decrypts.
type vault struct {
	*harness.Box
	key string
}

func newVault(t *testing.T) *vault {
	t.Helper()
	steady.NeedPrograms(t, "age", "age-keygen")
	v := &vault{Box: harness.NewBox(t), key: "ann"}
	v.Write("old", oldVars)
	v.sh("mkdir -p repo/.git repo/web; age-keygen -o ann; age-keygen -o bob; age-keygen -y ann >repo/recipients.txt; age -a -R repo/recipients.txt -o " + varsFile + " old; rm old")
	return v
}

func (v *vault) shell(script string) *exec.Cmd {
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = v.Dir
	return cmd
}

func (v *vault) sh(script string) string {
	v.T.Helper()
	a := v.Finish(v.shell(script))
	if a.Code != 0 {
		v.T.Fatalf("%s: %s", script, a.Stderr)
	}
	return a.Stdout
}

// command is golem vars, with a script as the editor. The editor notes the path of its file in "edited".
func (v *vault) command(editor string, args ...string) *exec.Cmd {
	v.Write("editor.sh", "echo \"$1\" >edited\n"+editor)
	bin, _ := harness.Binary()
	cmd := exec.Command(bin, append([]string{"vars"}, args...)...)
	cmd.Dir, cmd.Env = v.Dir, []string{"PATH=" + os.Getenv("PATH"), "TERM=dumb", "EDITOR=sh editor.sh", "GOLEM_IDENTITY=" + v.key}
	return cmd
}

func (v *vault) want(code int, editor string, args ...string) string {
	v.T.Helper()
	a := v.Finish(v.command(editor, args...))
	if a.Code != code || strings.Contains(a.Stdout+a.Stderr, " secret\"") {
		v.T.Fatalf("golem vars %v: exit %d, want %d and no secret\n%s%s", args, a.Code, code, a.Stdout, a.Stderr)
	}
	return a.Stdout + a.Stderr
}

func (v *vault) holds(key, file, want string) {
	v.T.Helper()
	if got := v.sh("age -d -i " + key + " " + file); got != want {
		v.T.Errorf("%s holds %q, want %q", file, got, want)
	}
}

func (v *vault) hasWorkCopy() bool {
	_, err := os.Stat(filepath.Dir(strings.TrimSpace(v.Read("edited"))))
	return err == nil
}

func (v *vault) wantNoClearText() {
	v.T.Helper()
	if found := v.sh("grep -rl ' secret' repo || true"); found != "" || v.hasWorkCopy() {
		v.T.Errorf("clear text remains in %s or in %s", found, v.Read("edited"))
	}
}

func (v *vault) draftIn(said string) string {
	v.T.Helper()
	found := regexp.MustCompile(`your text is in (\S+), encrypted`).FindStringSubmatch(said)
	if found == nil {
		v.T.Fatalf("no draft is named in:\n%s", said)
	}
	return found[1]
}

const editsVars = `sed -i s/old/new/ "$1"; `

func TestVarsEditChangesCreatesAndEncryptsAgeFiles(t *testing.T) {
	t.Parallel()
	v := newVault(t)
	before := v.Read(varsFile)
	if harness.Says(t, v.want(0, "", "edit", varsFile), "is unchanged"); v.Read(varsFile) != before {
		t.Error("a file without a change was written")
	}
	v.sh("chmod 640 " + varsFile + "; ln -s " + varsFile + " link")
	harness.Says(t, v.want(0, editsVars+`stat -f -c %T "$1"; stat -c %a "$1" "${1%/*}"`, "edit", "link"), "tmpfs 600 700 Encrypted link for 1 recipient in repo/recipients.txt.")
	v.holds("ann", varsFile, newVars)
	harness.Says(t, v.sh("stat -c '%F %a' link "+varsFile), "symbolic link 777 regular file 640")

	v.want(0, `echo '{"a": 1}' >"$1"`, "edit", "repo/new.json")
	v.holds("ann", "repo/new.json", "{\"a\": 1}\n")
	v.Write("repo/clear.vars.hcl", oldVars)
	v.want(0, "", "edit", "repo/clear.vars.hcl")
	v.holds("ann", "repo/clear.vars.hcl", oldVars)
	v.wantNoClearText()
}

func TestVarsEditLosesNeitherTheFileNorTheEdit(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ editor, says, draft string }{
		"the editor fails":       {editsVars + "exit 7", "exit status 7", newVars},
		"a syntax error":         {`echo 'token = "new secret" x' >"$1"`, "line 1", "token = \"new secret\" x\n"},
		"a value without quotes": {`echo 'token = hunter2' >"$1"`, "Value is not a constant", "token = hunter2\n"},
		"another's change":       {editsVars + "echo >>" + varsFile, "somebody has changed it", newVars},
	} {
		t.Run(name, func(t *testing.T) {
			v := newVault(t)
			said := v.want(1, c.editor, "edit", varsFile)
			harness.Says(t, said, c.says)
			v.holds("ann", varsFile, oldVars)
			v.holds("ann", v.draftIn(said), c.draft)
			v.wantNoClearText()
			v.want(0, "echo 'a = 1' >\"$1\"", "edit", v.draftIn(said))
		})
	}
	v := newVault(t)
	harness.Says(t, v.want(1, `: >"$1"`, "edit", varsFile), "the text is empty")
	v.holds("ann", varsFile, oldVars)
}

func TestVarsEditKeepsTheEditInMemoryIfTheDiskIsFull(t *testing.T) {
	t.Parallel()
	if !harness.Mountable() {
		t.Skip("only root can mount a disk that is full")
	}
	v := newVault(t)
	content, disk := v.Read(varsFile), filepath.Join(v.Dir, "repo/web")
	v.Must(unix.Mount("tmpfs", disk, "tmpfs", 0, "size=4k"))
	t.Cleanup(func() { v.Must(unix.Unmount(disk, unix.MNT_DETACH)) })
	v.Write(varsFile, content)
	said := v.want(1, editsVars, "edit", varsFile)
	defer os.Remove(v.draftIn(said))
	harness.SaysAll(t, said, "no space left on device", "a reboot deletes that file")
	v.holds("ann", varsFile, oldVars)
	v.holds("ann", v.draftIn(said), newVars)
	if left := v.sh("ls -A repo/web"); left != filepath.Base(varsFile)+"\n" {
		t.Errorf("the disk has:\n%s", left)
	}
}

func TestNoClearTextRemainsAfterASignal(t *testing.T) {
	t.Parallel()
	for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGKILL} {
		t.Run(signal.String(), func(t *testing.T) {
			v := newVault(t)
			var said bytes.Buffer
			cmd := v.command(editsVars+`cp "$1" "$1.swp"; touch waiting; while test -e "$1"; do sleep 0.05; done`, "edit", varsFile)
			cmd.Stderr, cmd.WaitDelay = &said, harness.Patience
			v.Must(cmd.Start())
			<-steady.UntilExists(t, filepath.Join(v.Dir, "waiting")).Done()
			v.Must(cmd.Process.Signal(signal))
			cmd.Wait()
			for deadline := time.Now().Add(harness.Patience); signal == syscall.SIGKILL && v.hasWorkCopy() && time.Now().Before(deadline); {
				time.Sleep(10 * time.Millisecond)
			}
			v.wantNoClearText()
			if v.holds("ann", varsFile, oldVars); signal != syscall.SIGKILL {
				v.holds("ann", v.draftIn(said.String()), newVars)
			}
		})
	}
}

func TestAtATerminalVarsEditOpensAMistakeAgain(t *testing.T) {
	t.Parallel()
	v := newVault(t)
	cmd := v.command(`if grep -q oops "$1"; then sed -i /oops/d "$1"; else `+editsVars+`echo oops >>"$1"; fi`, "edit", varsFile)
	term := harness.NewTerminal(t, 80)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = term.Tty, term.Tty, term.Tty
	v.Must(cmd.Start())
	term.Await("Press Enter to correct the text")
	term.TypeIn("\n")
	v.Ends(cmd, 0, term.Shown)
	v.holds("ann", varsFile, newVars)
}

func TestVarsRefusesBadInputBeforeTheEditorRuns(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ setUp, key, file, says string }{
		{"", "", varsFile, "no key was given"},
		{"", "", "repo/new.vars.hcl", "cannot tell whether repo/recipients.txt has yours"},
		{"", "bob", varsFile, "no key in bob opens it"},
		{"age-keygen -y bob >repo/web/recipients.txt", "ann", varsFile, "your key ann is not among the recipients in repo/web/recipients.txt"},
		{"mv repo/recipients.txt .", "ann", varsFile, "there is no recipients.txt beside it"},
		{"cat bob >>repo/recipients.txt", "ann", varsFile, "line 4 is no public key"},
		{": >repo/recipients.txt", "ann", varsFile, "it has no key"},
		{"echo 'apt \"git\" {}' >repo/main.hcl", "ann", "repo/main.hcl", "it is no valid file of variables"},
		{"", "ann", "repo/web", "it is not a regular file"},
		{"", "ann", "repo/no/x.hcl", "its directory does not exist"},
	} {
		v := newVault(t)
		v.sh(c.setUp)
		v.key = c.key
		said := v.want(1, "", "edit", c.file)
		harness.Says(t, said, c.says)
		if _, err := os.Stat(filepath.Join(v.Dir, "edited")); err == nil || strings.Contains(said, "AGE-SECRET-KEY") {
			t.Errorf("the editor ran, or a key is shown:\n%s", said)
		}
	}
}

func TestVarsRekeyGivesEachFileItsNearestRecipientsOrChangesNone(t *testing.T) {
	t.Parallel()
	steady.NeedPrograms(t, "ssh-keygen")
	v := newVault(t)
	v.sh(`cd repo; mkdir db; ssh-keygen -q -t ed25519 -N '' -f ../cid; cat recipients.txt ../cid.pub >db/recipients.txt
echo 'a = 1' | age -R recipients.txt -o db/shop.age; echo 'no variables' | age -R recipients.txt -o backup.age
age-keygen -y ../bob >>recipients.txt; echo 'b = 1' | age -r $(age-keygen -y ../bob) -o z.vars.hcl`)
	const sums = "find repo -type f | sort | xargs cksum"
	before := v.sh(sums)
	if harness.Says(t, v.want(1, "", "rekey", "repo"), "repo/z.vars.hcl: no key in ann opens it"); v.sh(sums) != before {
		t.Error("a refused rekey has changed a file")
	}
	v.sh("rm repo/z.vars.hcl")
	harness.Says(t, v.want(0, "", "rekey"), "repo/backup.age is left out")
	v.holds("bob", varsFile, oldVars)
	v.holds("cid", "repo/db/shop.age", "a = 1\n")
	v.sh("! age -d -i bob repo/db/shop.age && ! age -d -i bob repo/backup.age")

	v.sh("age-keygen -y bob >repo/recipients.txt")
	harness.Says(t, v.want(1, "", "rekey", varsFile), "your key ann is not among the recipients")
	v.want(0, "", "rekey", "--force", varsFile)
	v.holds("bob", varsFile, oldVars)
	v.sh("! age -d -i ann " + varsFile)
	harness.Says(t, v.want(1, "", "rekey", "repo/recipients.txt"), "it is not encrypted")
}

func TestNoVimKeepsClearTextOnADisk(t *testing.T) {
	t.Parallel()
	steady.NeedPrograms(t, "vim")
	const vimrc = "set viminfo='50,<50 viminfofile=~/history undofile undodir=~ backup backupdir=~ backupskip= directory=~\nnnoremap Q ggyyP:2d<CR>:s/old/new/<CR>:wq<CR>\n"
	for _, editor := range []string{"vim", "sh wrapper", "vim -N -u home/.vimrc"} {
		v := newVault(t)
		v.Write("home/.vimrc", vimrc)
		v.Write("wrapper", `exec vim "$@"`)
		v.Write("keys", "Q")
		cmd := v.command("", "edit", varsFile)
		cmd.Env = append(cmd.Env, "HOME="+v.Dir+"/home", "VISUAL="+editor+" --not-a-term -s keys")
		if a := v.Finish(cmd); a.Code != 0 {
			t.Fatalf("%s: %s", editor, a.Stderr)
		}
		v.holds("ann", varsFile, newVars) // by the mapping, so Vim has read the user's vimrc
		if left := v.sh("ls -A home"); left != ".vimrc\n" {
			t.Errorf("%s leaves %s", editor, left)
		}
	}
}

func TestCtrlCAtATerminalBelongsToTheEditor(t *testing.T) {
	t.Parallel()
	v := newVault(t)
	const ignoresInterrupt = `grep -q '^SigIgn:.*[2367abef]$' /proc/$PPID/status`
	cmd := v.command(`trap 'echo got the key' INT; until `+ignoresInterrupt+`; do sleep 0.01; done; sh -c "echo ready; exec sleep 60"; `+editsVars, "edit", varsFile)
	term := harness.NewTerminal(t, 80)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = term.Tty, term.Tty, term.Tty
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	v.Must(cmd.Start())
	term.Await("ready")
	term.TypeIn("\x03")
	term.Await("got the key")
	v.Ends(cmd, 0, term.Shown)
	v.holds("ann", varsFile, newVars)
}
