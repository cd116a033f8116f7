package manual

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

// A shell is one that completes, and how it is started at a terminal.
type shell struct {
	argv  []string
	setUp string
}

var completing = map[string]shell{
	"bash": {[]string{"bash", "--norc", "--noprofile", "-i"}, "bind 'set enable-bracketed-paste off'; source <(golem completion bash)"},
	"zsh":  {[]string{"zsh", "-f", "-i"}, "unset zle_bracketed_paste; autoload -Uz compinit; compinit -D -u; source <(golem completion zsh)"},
	"fish": {[]string{"fish", "--no-config", "-i"}, "golem completion fish | source"},
}

// TestShellsComplete types the beginnings of words and a tab at each shell's own prompt, runs
// the line that comes of it, and reads what golem makes of that. What golem offers is the same in
// all shells, and is read in bash; how a word is split is each shell's own.
func TestShellsComplete(t *testing.T) {
	t.Parallel()
	r := newRunner(t)
	r.write(t, "s.hcl", exampleScroll, 0o644)
	r.write(t, "golem.hosts.hcl", exampleInventory, 0o644)
	r.write(t, "tree/etc/hosts", "127.0.0.1 localhost\n", 0o644)
	r.sh(t, "golem apply --auto-approve s.hcl >apply.txt; echo by hand >tree/etc/motd; golem apply --auto-approve --var port=80 s.hcl >apply.txt")
	for name, sh := range completing {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			steady.NeedPrograms(t, sh.argv[0])
			home := t.TempDir() // what a shell writes is no file that another one completes
			term := harness.NewTerminal(t, 200)
			cmd := exec.Command(sh.argv[0], sh.argv[1:]...)
			cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr = r.dir, term.Tty, term.Tty, term.Tty
			cmd.Env = []string{"PATH=" + r.dir + "/bin:" + os.Getenv("PATH"), "HOME=" + home, "TERM=xterm", "LC_ALL=C.UTF-8", "XDG_DATA_HOME=" + home, "NO_COLOR=1"}
			cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() {
				_ = cmd.Process.Kill()
				_ = cmd.Wait()
			})
			term.TypeIn(sh.setUp + "; echo set''up\n")
			term.Await("setup")
			for _, line := range []struct {
				typed, says string
				split       bool // at more than blanks, or it is a file
			}{
				{"golem exp\tarc\t\n", "# archive", false},                                        // a command, and a kind
				{"golem plan --tar\tba\ts.h\t\n", "golem plan · web on ", true},                   // a flag, a leaf, and a file
				{"golem plan --target=file:/etc/ngi\t --drift s.hcl\n", "since revision 2", true}, // a flag's value behind =
				{"golem state sh\tfile:/etc/ho\t\n", "/etc/ho", false},                            // a command's command
				{"golem state show file:/etc/mo\t\n", "web@2, leaf base", true},                   // a key, with its colon
				{"golem show --against 1 2\t\n", "web@2  ", false},                                // a revision
				{"golem kept sh\t--di\t1\n", "backup 1 compared with now: ", false},               // a flag of a command's command
				{"golem history --name w\t\n", "web@1 ", false},                                   // a scroll
				{"golem graph --format d\ts.hcl\n", "digraph \"web\"", false},                     // a flag's own words
				{"golem hosts --on d\t\n", "db1.example", true},
				{"golem hosts db1,@w\t\n", "web1.example", true},
				{"golem completion f\t | head -n 1\n", "# Completion of golem for fish", false},
			} {
				if !line.split && name != "bash" && !steady.Soak.Runs() {
					continue
				}
				from := len(term.Shown())
				term.TypeIn(line.typed + "echo rea''dy " + filepath.Base(r.dir) + "\n")
				term.AwaitAfter(from, line.says)
				term.AwaitAfter(from, "ready ")
			}
		})
	}
}
