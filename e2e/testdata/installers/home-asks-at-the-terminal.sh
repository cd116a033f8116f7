# Modelled on rustup's: asks at /dev/tty, installs a toolchain with hard links in the home, and adds to two start files.
# flags: --user ann
# asks: 1) Proceed => 1
# shows: (start file of shells)
# works: runuser -l ann -c compiler | grep 1.0; test "$(stat -c '%U %h' /home/ann/.kit/bin/kitup)" = 'ann 3'
set -eu
printf '1) Proceed 2) Cancel > '
read -r answer </dev/tty
[ "$answer" = 1 ]
mkdir -p ~/.kit/bin ~/.kitup/toolchains
curl -fsSL @VENDOR@/program -o ~/.kit/bin/kitup
chmod u+x ~/.kit/bin/kitup
for name in compiler builder; do ln ~/.kit/bin/kitup ~/.kit/bin/$name; done
curl -fsSL @VENDOR@/tool.tar.gz | tar xz -C ~/.kitup/toolchains
echo 'export PATH="$HOME/.kit/bin:$PATH"' >~/.kit/env
for file in ~/.profile ~/.bashrc; do echo '. "$HOME/.kit/env"' >>"$file"; done
