# Modelled on code-server's: keeps a package file in a cache, runs dpkg -i, and leaves the service to you.
# slow: quick scripts have its steps
# shows: + package editor 1.0
# works: systemctl start editor@ann; systemctl is-active editor@ann
set -eu
cache=$HOME/.cache/editor
mkdir -p "$cache"
curl -fsSL -o "$cache/editor.deb.incomplete" @VENDOR@/apt/editor_1.0_all.deb
mv "$cache/editor.deb.incomplete" "$cache/editor.deb"
dpkg -i "$cache/editor.deb"
echo 'To start it: sudo systemctl enable --now editor@$USER'
