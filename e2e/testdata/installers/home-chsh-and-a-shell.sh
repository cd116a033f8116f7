# Modelled on Oh My Zsh's: clones, replaces a start file, changes the login shell with sudo, and ends in a shell.
# slow: quick scripts have its steps
# flags: --user ann
# asks: Change your shell? => y
# asks: themed> => exit
# shows: /etc/passwd
# works: getent passwd ann | grep ':/bin/dash$'; runuser -l ann -c tool | grep 1.0
set -e
umask g-w,o-w
git clone -q @VENDOR@/tool.git ~/.theme
mv ~/.profile ~/.profile.pre-theme
printf '. ~/.theme/tool.sh\nPS1="themed> "\n' >~/.profile
printf 'Change your shell? '
read -r answer </dev/tty
[ "$answer" != y ] || sudo -k chsh -s /bin/dash "$USER"
exec dash -l </dev/tty
