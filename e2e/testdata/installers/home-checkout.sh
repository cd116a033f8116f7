# Modelled on nvm's: clones into the home, packs the checkout, and adds to a start file.
# slow: quick scripts have its steps
# flags: --user ann
# shell: bash
# shows: /home/ann/.bashrc
# works: runuser -l ann -c 'bash -ic tool' | grep 1.0; runuser -l ann -c 'git -C .versions fsck'
set -e
git clone -q @VENDOR@/tool.git "$HOME/.versions"
git -C "$HOME/.versions" reflog expire --expire=now --all
git -C "$HOME/.versions" gc -q --prune=now
grep -q versions/tool.sh ~/.bashrc || printf '\n. "$HOME/.versions/tool.sh"\n' >>~/.bashrc
