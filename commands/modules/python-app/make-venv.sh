#!/bin/bash
# Managed by golem. make-venv DIRECTORY REQUIREMENTS SYSTEM_SITE_PACKAGES [describe]
# Makes a virtual environment, unless it is there. With "describe", it only prints what the environment depends on; releases for
# which that is the same share one. DIRECTORY is then the release's name.
set -eu
umask 022
venv=$1 requirements=$2 system=$3 mode=${4:-make}

[ -e "$requirements" ] || { echo "$PWD has no $requirements. If the application needs none, write requirements = null" >&2 && exit 1; }
made_from="$(readlink -f /usr/bin/python3) $system $(sha256sum <"$requirements")"

includes='^\s*(-[rc]\s*|--(requirement|constraint)[ =]+)([^ :#]+)(\s.*)?$'
names_files='^[^#]*/|^\s*(\.|-[rcef]|--(req|con|edi|fin))|^[^#]*\.(whl|zip|tar\.gz)'

# flatten FILE DEPTH prints requirements with those that they include. pip reports a missing file or a circle.
flatten() (
  [[ -f $1 && $2 -lt 9 ]] || exit 0
  text=$(tr -d '\r' <"$1")
  cd "$(dirname "$1")"
  sed -E "/$includes/d" <<<"$text"
  sed -En "s/$includes/\3/p" <<<"$text" | while read -r file; do flatten "$file" $(($2 + 1)); done
)

if [ "$mode" = describe ]; then
  all=$(flatten "$requirements" 0)
  echo "$made_from $all"
  # A package from a path or a URL may have changed with the code.
  if grep -vE '^\s*(-i|--(extra-)?index-url)' <<<"$all" | grep -qE "$names_files"; then echo "$venv"; fi
  exit 0
fi
[[ ! -x $venv/bin/python || ! -e $venv/made-from ]] || exit 0
rm -rf "$venv"
trap 'rm -rf "$venv"' EXIT

# A package's setup.py may write anywhere. The links, which only the sandbox has, let "../lib" mean the same as in /srv/NAME.
pip() { "${0%/*}/sandbox" "$venv" sh -c 'ln -s /srv/* .. 2>/dev/null; exec "$@"' sh "$venv/bin/pip" "$@"; }

# Without -I, Python would import the application's modules from the working directory, as root.
create() { /usr/bin/python3 -I -m venv --clear "$@" "$venv"; }

old=${0%/*}/venv # of the module of golem 1.0.0
can_copy_old() { [[ ! -L $old && -x $old/bin/python ]] && grep -qsxF "$made_from" "$old/made-from" && ! grep -qE "$names_files" "$requirements"; }

set --
if [ "$system" = true ]; then set -- --system-site-packages; fi
if [ "$requirements" = /dev/null ]; then
  create --without-pip "$@"
elif can_copy_old; then
  mkdir "$venv"
  find "$old" -mindepth 1 -maxdepth 1 ! -name made-from -exec cp -a -t "$venv" {} +
  grep -rlIZF "$old" "$venv/bin" | xargs -0r sed -i "s|$old|$venv|g"
else
  create "$@"
  pip install --quiet --no-input --no-cache-dir --disable-pip-version-check --requirement "$requirements"
  rm -f "$venv/made-from" # a package's link of that name would lead the write below out of the environment
fi
sync --file-system "$venv"
echo "$made_from" >"$venv/made-from"
trap - EXIT
