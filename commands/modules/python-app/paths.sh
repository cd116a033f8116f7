#!/bin/bash
# Managed by golem. The inputs files and writable. The script "release" sources this file.
# shellcheck disable=SC2154 # that script sets the variables

is_in_code() { [[ $(realpath -m "$release/code/$1")/ = "$(realpath "$release/code")"/* ]]; }

# Only the application can read a sensitive file. A file that replaces a program of the code is executable.
place_files() {
  local path mode
  for path in "${files[@]}"; do
    is_in_code "$(dirname -- "$path")" || fail "the path $path in files leaves the release: a directory above it is a link, or is shared"
    [ "$(stat -c %a "$dir/files/$path")" = 644 ] && mode=u=rwx,go=rx || mode=u=rwx,g=rx
    [ -x "$release/code/$path" ] || mode+=,a-x
    install -T -m "$mode" -g "$(id -g "$name")" "$dir/files/$path" "$release/file.new"
    move_into_code "$release/file.new" "$path" || fail "files names $path, which is a directory of the code, or leaves it"
  done
}

# move_into_code FILE PATH follows no link that the application plants meanwhile, in a directory that its build left writable.
move_into_code() (
  local parent
  parent=$(dirname "$release/code/$2")
  mkdir -p "$parent" && cd -P "$parent" && [[ $PWD/ = "$(realpath "$release/code")"/* ]] && mv -fT "$1" "./${2##*/}"
)

# is_writable PATH reports whether the application will own a resolved path.
is_writable() {
  local path code
  for path in "${writable[@]}"; do
    : "${code:=$(realpath "$release/code")}"
    [[ $1/ != "$code/$path"/* ]] || return 0
  done
  return 1
}

# This is the last step of a build: root must not work in a directory that the application can change.
grant_writable() (
  local path
  cd -P "$release/code" || exit
  for path in "${writable[@]}"; do
    [ "$(realpath -m "./$path")" = "$PWD/$path" ] || fail "the writable path $path leaves the release: it leads through a link, or is shared"
    [ -e "$path" ] || mkdir -p "./$path"
    chmod -R u+w "./$path"
  done
  for path in "${writable[@]}"; do
    is_writable "$(dirname "$PWD/$path")" || chown -hR "$name" "./$path"
  done
)
