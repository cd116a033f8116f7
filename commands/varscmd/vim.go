package varscmd

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// keepNoText keeps Vim and Neovim from saving text in swap, backup, undo and history files.
const keepNoText = "set noswapfile nobackup nowritebackup noundofile viminfo="

// vimInit replaces the start of any Vim, also behind a script like sensible-editor. It reads the user's configuration as Vim
// would. vim.tiny skips each "if", and runs the body of "while 0".
const vimInit = `if !empty($GOLEM_VIMINIT)
  execute $GOLEM_VIMINIT
else
  let s:config = empty($XDG_CONFIG_HOME) ? expand('~/.config') : $XDG_CONFIG_HOME
  let s:files = has('nvim') ? [stdpath('config') . '/init.lua', stdpath('config') . '/init.vim'] :
    \ [expand('~/.vimrc'), expand('~/.vim/vimrc'), s:config . '/vim/vimrc', expand('~/.exrc'), $VIMRUNTIME . '/defaults.vim']
  for s:file in filter(s:files, 'filereadable(v:val)')[:0]
    let $MYVIMRC = s:file
    execute 'source' fnameescape(s:file)
  endfor
endif
silent! while 0
  silent! source ~/.vimrc
silent! endwhile
` + keepNoText + `
autocmd VimEnter,BufReadPre,BufWritePre,VimLeavePre * ` + keepNoText + "\n"

// vimEnv writes vimInit into a private directory, and returns the environment that makes Vim read it.
func vimEnv(dir string) ([]string, error) {
	script := filepath.Join(dir, ".init.vim")
	env := []string{"GOLEM_VIMINIT=" + os.Getenv("VIMINIT"), "GOLEM_VIMRC=" + script, "VIMINIT=source $GOLEM_VIMRC"}
	return env, os.WriteFile(script, []byte("set nocompatible\n"+vimInit), 0o600)
}

// vimFlags returns the flags for an editor that is Vim or Neovim by name. With -u or --clean, those ignore VIMINIT.
func vimFlags(editor string) []string {
	path, err := exec.LookPath(strings.Fields(editor)[0])
	if err == nil {
		path, err = filepath.EvalSymlinks(path) // editor and vi are often links
	}
	if name, _, _ := strings.Cut(filepath.Base(path), "."); err != nil || (name != "vim" && name != "nvim") {
		return nil
	}
	return []string{"-n", "-c", keepNoText}
}
