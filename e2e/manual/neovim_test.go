package manual

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

// neovimSession types a mistake, completes a name, formats the file, and jumps to a definition, with Neovim's own client.
const neovimSession = `local function await(holds) assert(vim.wait(100000, holds), 'timed out') end
local function marks(text)
  return function() return (vim.diagnostic.get(0)[1] or { message = '' }).message:find(text, 1, true) ~= nil end
end
await(marks('contnet'))
vim.api.nvim_buf_set_lines(0, 1, 2, false, { 'content=var.gr' })
await(marks('"gr"'))
local at = { textDocument = { uri = vim.uri_from_bufnr(0) }, position = { line = 1, character = 14 } }
for _, answer in pairs(vim.lsp.buf_request_sync(0, 'textDocument/completion', at, 100000)) do
  vim.lsp.util.apply_text_edits({ answer.result.items[1].textEdit }, vim.api.nvim_get_current_buf(), 'utf-16')
end
await(function() return #vim.diagnostic.get(0) == 0 end)
vim.lsp.buf.format({ timeout_ms = 100000 })
vim.cmd('write')
vim.api.nvim_win_set_cursor(0, { 2, 18 })
vim.lsp.buf.definition()
await(function() return vim.fn.expand('%:t') ~= 'main.hcl' end)
print('jumped to ' .. vim.fn.expand('%:t') .. ':' .. vim.fn.line('.'))
`

func TestNeovimCompletesFormatsAndJumpsWithThePagesSettings(t *testing.T) {
	steady.Programs.Only(t, "it needs Neovim 0.8 or later, like Debian 13's or conda-forge's")
	steady.NeedPrograms(t, "nvim")
	t.Parallel()
	b := harness.NewBox(t)
	b.Write("init.lua", harness.Snippet(t, harness.ReadPage(t, "../../docs/editors.md"), "neovim"))
	b.Write("session.lua", neovimSession)
	b.Write("site/main.hcl", "file \"/etc/motd\" {\n  contnet = \"\"\n}\n")
	b.Write("site/variables.hcl", "# values\nvariable \"greeting\" { default = \"hello\" }\n")
	bin, _ := harness.Binary()
	cmd := exec.Command("nvim", "--headless", "-n", "-u", "../init.lua", "main.hcl", "-c", "luafile ../session.lua", "-c", "qall!")
	cmd.Dir, cmd.Env = b.Dir+"/site", []string{"PATH=" + filepath.Dir(bin) + ":" + os.Getenv("PATH"), "HOME=" + b.Dir, "GOLEM_STATE=" + b.Dir + "/journal"}
	harness.Says(t, b.Finish(cmd).Stderr, "jumped to variables.hcl:2")
	if text := b.Read("site/main.hcl"); text != "file \"/etc/motd\" {\n  content = var.greeting\n}\n" {
		t.Errorf("the file is:\n%s", text)
	}
}
