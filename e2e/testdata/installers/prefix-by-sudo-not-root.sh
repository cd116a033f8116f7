# Modelled on Homebrew's: refuses root, has sudo create a prefix for the user, and fetches a checkout into it.
# slow: quick scripts have its steps
# flags: --user ann
# shell: bash
# asks: Press RETURN => go
# shows: + /home/cellar/
# works: runuser -u ann /home/cellar/.cellar/bin/tool | grep 1.0; test "$(stat -c %U /home/cellar/.cellar/bin)" = ann
set -eu
((EUID != 0)) || { echo 'Do not run this as root.'; exit 1; }
/usr/bin/sudo -n -l mkdir >/dev/null
read -rp 'Press RETURN ' </dev/tty
prefix=/home/cellar/.cellar
/usr/bin/sudo install -d -o "$USER" -g "$(id -gn)" $prefix
/usr/bin/sudo mkdir $prefix/{bin,etc,var,Core}
/usr/bin/sudo chmod ug=rwx $prefix/*
/usr/bin/sudo chown -R "$USER" $prefix
mkdir -p ~/.cache/cellar
git clone -q @VENDOR@/tool.git $prefix/Core
ln -s ../Core/bin/tool $prefix/bin/tool
