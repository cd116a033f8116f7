# Modelled on uv's: a binary in ~/.local/bin, a receipt, and lines in the start files of shells, some of them new.
# slow: quick scripts have its steps
# flags: --user ann
# shows: /home/ann/.zshrc
# works: runuser -l ann -c packer | grep 1.0
set -eu
work=$(mktemp -d)
curl -fsSL @VENDOR@/tool.tar.gz | tar xz --no-same-owner --strip-components 1 -C "$work"
mkdir -p ~/.local/bin ~/.config/packer ~/.config/fish/conf.d
mv "$work/bin/tool" ~/.local/bin/packer
rm -r "$work"
echo '{"version": "1.0"}' >~/.config/packer/receipt.json
echo 'export PATH="$HOME/.local/bin:$PATH"' >~/.local/bin/env
for file in .profile .bashrc .zshrc .config/fish/conf.d/packer.fish; do echo '. "$HOME/.local/bin/env"' >>~/$file; done
