#!/bin/bash
# Managed by golem. Makes a release from the code in /srv/NAME, beside the release that runs.
#
#   release build | migrate | switch    does this step and those before it, unless they are done
#   release stage                       does the steps before the switch, and points "next" at the release, for a spare instance
#   release needs STEP                  exits 0 if migrate, stage or switch has work to do
#   release is-done [next]              exits 0 if no step has work to do; with "next", that includes stage
#   release link [next]                 points "current" or "next" at the release, if that is ready
#   release run PROGRAM [ARGUMENT...]   runs a program as the application
#   release remove                      deletes all releases
#
# The code and the inputs give a release its name. So when golem restores them, the same steps lead back to the old release.
# shellcheck disable=SC2154 # the file "settings" sets the inputs
set -euo pipefail
shopt -s nullglob inherit_errexit
umask 022
fail() { echo "$*" >&2 && exit 1; }
[ "$EUID" = 0 ] || fail "this needs root: use sudo"
cd -P "${0%/*}"
dir=$PWD
files=() build_env=() # the settings omit empty lists
. ./settings
. ./paths
source=/srv/$name
cache=/run/golem-release-$name

# The modules python-app and app share this script.
is_python() { [[ -v requirements ]]; }

# These tests for find select the paths that a release links to and does not copy: .git, and all that may hold data.
linked=(-name .git -o ! -type l '(' ! -uid 0 -o -perm -002 -o ! -gid 0 -perm -020 ')')
find_linked() { find . -mindepth 1 -name __pycache__ -prune -o '(' "${linked[@]}" ')' -prune "$@"; }
find_copied() { find_linked -o "$@"; }

digest() {
  local sum
  sum=$(sha256sum)
  echo "${sum:0:12}"
}

has_line() { [[ -e $1 && $'\n'$(<"$1")$'\n' = *$'\n'"$2"$'\n'* ]]; }

print_build_env() { ((${#build_env[@]} == 0)) || cat "$dir/build-env"; }

describe_release() {
  local path
  print_build_env
  for path in "${files[@]}"; do stat -c %a "files/$path" && sha256sum "files/$path"; done
  cd "$source"
  if is_python; then readlink -f /usr/bin/python3; else cat "$dir/env"; fi
  grep -v '^keep=' "$dir/settings"
  find_linked -print0 -o -printf '%p %y %m %G %l\0' | LC_ALL=C sort -z
  find_copied -type f -exec cksum {} + | LC_ALL=C sort
}

# describe_metadata opens no file. Its output changes whenever that of describe_release may: no program can set a file's ctime.
describe_metadata() {
  local inputs=(release settings env "${files[@]/#/files/}")
  ((${#build_env[@]} == 0)) || inputs+=(build-env)
  ! is_python || inputs+=(/usr/bin/python3)
  stat -Lc '%n %i %s %.9Z' "${inputs[@]}"
  cd "$source"
  find_linked -print0 -o -type d -printf '%p %m %G\0' -o -printf '%p %i %s %T@ %C@\0'
}

# find_digests sets code_digest and env_digest. It reads the code only if the cache is of other metadata, or is missing.
find_digests() {
  local metadata cached=
  metadata=$(describe_metadata | digest)
  if [ -e "$cache" ] && read -r code_digest env_digest cached <"$cache" && [ "$cached" = "$metadata" ]; then return 0; fi
  code_digest=$(describe_release | digest)
  env_digest=$(digest <./env)
  (umask 077 && echo "$code_digest $env_digest $metadata" >"$cache") 2>/dev/null || true # /run may be full
}

find_commit() {
  head=
  [ ! -f "$source/.git/HEAD" ] || read -r head <"$source/.git/HEAD"
  [[ $head =~ ^[0-9a-f]+$ ]] || head=
  commit=${head:0:7}
  commit=${commit:-code}
}

find_release() {
  find_commit
  find_digests
  id=$commit-$code_digest
  release=$dir/releases/$id
  migration="$id $env_digest" # a new env may name another database, so it counts as a new migration
}

is_building=false
print_env() {
  cat "$dir/env"
  ! $is_building || print_build_env
}

# as_app runs a program in $release. Only root can open the file "env", and only the application's user evaluates it.
as_app() {
  local variables
  variables=$(print_env)
  # If the program is killed, bash would print the lines below to its own stderr.
  { env -i -C "$release/code" USER="$name" LOGNAME="$name" ${TERM:+"TERM=$TERM"} \
    GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=safe.directory GIT_CONFIG_VALUE_0="$(realpath "$release/code")" \
    setpriv --reuid "$name" --regid "$(id -g "$name")" --init-groups --no-new-privs \
    sh -ac 'eval "$(cat <&9)" && exec "$@" 9<&-' sh "$dir/start" "$@" 9<<<"$variables" 2>&8 8>&-; } 8>&2 2>/dev/null
}

step() {
  local code=0
  as_app "$@" >&2 || code=$?
  ((code != 137)) || { echo "$*: killed" >&2 && exit 137; } # golem then finds out whether memory was the cause
  ((code == 0)) || fail "$*: exit status $code"
}

# dies_first COMMAND... makes a command the kernel's first victim if the memory runs out. A container may forbid that.
dies_first() {
  local before
  read -r before 2>/dev/null </proc/self/oom_score_adj || before=0
  echo 1000 2>/dev/null >/proc/self/oom_score_adj || true
  "$@"
  echo "$before" 2>/dev/null >/proc/self/oom_score_adj || true
}

# end_list FILE LINE makes a line the last of a list. If the list has the line, this is a rollback, and the later lines go.
end_list() {
  (umask 077 && { [ ! -e "$1" ] || sed "/^$2\$/,\$d" "$1"; } >"$1.new" && echo "$2" >>"$1.new")
  sync "$1.new"
  mv "$1.new" "$1"
}

# prune COUNT [VENV] deletes all releases but the new one and the last COUNT good ones, and then each unused environment but VENV.
# A release in which a program runs stays.
prune() {
  local kept old
  # Rust's readlink would stop at the first link that is missing.
  kept=$(echo "$id"; tail -n "$1" history; find current next /proc/[0-9]*/cwd -maxdepth 0 -printf '%l\n' 2>/dev/null || true)
  for old in releases/*; do
    [[ $kept != *"${old#*/}"* ]] || continue
    rm -f "$old/built"
    rm -rf "$old"
  done
  kept=$(find releases -maxdepth 2 -name venv -printf '%l\n')
  for old in venvs/*; do
    [[ "$kept ${2-}" != *"$old"* ]] || continue
    rm -f "$old/made-from"
    rm -rf "$old"
  done
}

copy_code() (
  cd "$source"
  mkdir -p "$release/code"
  find_copied -print0 | tar --create --null --no-recursion --files-from - | tar --extract --directory "$release/code" 2>&1 | sed -n 1p >&2
  find_linked -printf '%P\0' | xargs -0 -I '{}' ln -s "$source/{}" "$release/code/{}"
)

# The application owns the public files of its release only while it builds them.
build_code() {
  place_files
  find "$release/code" '(' -type d -o -perm -004 ')' -exec chown -h "$name" {} +
  is_building=true run_build
  chown -hR --from="$name" root "$release/code"
  place_files # the build may have emptied their directory
}

# is_publishable PATH accepts a resolved path that holds no secret of another application, and that this application cannot replace.
is_publishable() {
  local place
  [[ $1/ != /var/lib/"$name"[/-]* ]] || return
  for place in "$release/code" "$dir/venvs" /usr/share /usr/lib "${shared_targets[@]}"; do
    [[ $1/ != "${place%/}"/* ]] || return 0
  done
  return 1
}

# copy_static CODE PATH OPTION copies a static directory. Root could read any directory, so a link must not choose another user's.
copy_static() (
  cd -P "$1/$2" || exit
  is_publishable "${PWD/#"$1"/$release/code}" || [[ $PWD = "$(realpath "$source")"/* || $(stat -c %U .) = "$name" ]] ||
    fail "the static directory $2 leaves the code: a link leads to $PWD"
  cp -al "$3" . "$release/static/$2"
)

publish_static() {
  local path
  for path in "${static[@]}"; do
    [ -d "$release/code/$path" ] || fail "static names $path, but neither the code nor its build has that directory"
    mkdir -p "$release/static/$path"
    copy_static "$release/code" "$path" -f
    # A relative link works only from its place in the code.
    find "$release/code/$path/" -type l -printf '%P\0' | xargs -0 -I '{}' ln -sfT "$release/code/$path/{}" "$release/static/$path/{}"
  done
}

# guard_links PATH... keeps nginx from other users' files. It follows a link only if the link and its target have one owner. So the
# application owns every link, except those in the static directories and each PATH that lead to a publishable file of root.
# shellcheck disable=SC2120 # the module app passes paths
guard_links() {
  local path
  find "$release" -mindepth 2 -type l -exec chown -h "$name" {} +
  for path in "$@" "${static[@]/#/code/}" "${static[@]/#/static/}"; do publish_links "$release/${path%/}"; done
}

# The new link names the resolved target, because the application could change a link on the way there.
publish_links() {
  local links link target
  mapfile -td '' links < <(find "$1" -type l -user "$name" -print0)
  for link in "${links[@]}"; do
    IFS= read -rd '' target < <(realpath -qez "$link") && [ -O "$target" ] && is_publishable "$target" || continue
    ! is_writable "$target" || continue
    ln -sfT "$target" "$link"
    if [[ -d $target && $target = "$release"/* ]]; then publish_links "$target"; fi
  done
}

# A visitor who got a page just before the switch still asks for the static files of the release that goes.
keep_current_static() {
  local path
  for path in "${static[@]}"; do
    copy_static "$(realpath current/code)" "$path" -n 2>/dev/null || true # that release may have none
  done
  [ ! -e current/public ] || ln -sfT "$(realpath current/public)" "$release/previous" || true # the disk may be full
}

# names_foreign_path VALUE reports whether a word of the value is a path that another user than root owns, or can create.
names_foreign_path() {
  local words path
  IFS=$':=, \t\n' read -rd '' -a words <<<"$1" || true # it fails at the end of the text
  for path in "${words[@]#-?}"; do
    while [[ $path = /* ]]; do
      [[ ! -e $path || (-O $path && ! -k $path) ]] || return 0
      path=${path%/*}
    done
  done
  return 1
}

# pip runs as root, so it gets no variable that could make it load the application's files, like a PATH or an LD_PRELOAD.
export_build_env() {
  local exports variable
  exports=$(print_build_env)
  for variable in "${build_env[@]}"; do
    (eval "$exports" && names_foreign_path "${!variable-}") || continue
    echo "pip runs as root, and does not get $variable of build_env: it names a path that another user can write" >&2
    local "$variable" # so its new value ends with this function
  done
  eval "$exports"
}

make_venv() (
  cd "$1"
  export_build_env
  "$dir/make-venv" "$2" "${requirements[0]}" "$system_site_packages" "${@:3}"
)

# The script "start" exports this as GOLEM_COMMIT.
note_commit() { has_line "$release/commit" "$head" || echo "$head" >"$release/commit"; }

is_built() { [ -e "$release/built" ] && { ! is_python || [[ -e $release/venv/made-from && -x $release/venv/bin/python ]]; }; }

discard() {
  (($(df -k --output=avail . | tail -n 1) > 1024)) || echo "the disk of $dir is full" >&2
  rm -rf "$release"
}

# assemble_python VENV fills a new release of python-app.
assemble_python() {
  mkdir -p venvs
  copy_code
  make_venv "$release/code" "$dir/$1"
  ln -s "../../$1" "$release/venv"
  build_code
  publish_static
  guard_links
}

build() {
  ! is_built || return 0
  if [ -e "$release/built" ]; then # only its environment is broken
    rm -f "$release/tested"
    dies_first make_venv "$release/code" "$(readlink -m "$release/venv")"
    return
  fi
  local venv=
  ! is_python || venv=venvs/$({ make_venv "$source" "$id" describe && print_build_env; } | digest)
  mkdir -p releases
  touch history
  rm -rf "$release"
  prune $((keep + 1)) "$venv" # the new release may fail, so the oldest one stays until the switch
  trap discard EXIT
  mkdir "$release"
  note_commit
  if is_python; then dies_first assemble_python "$venv"; else dies_first . ./assemble; fi
  grant_writable
  sync --file-system "$release"
  touch "$release/built"
  trap - EXIT
}

is_migrated() { has_line migrated "$migration"; }

migrate() {
  build
  ! is_migrated || return 0
  run_migrate
  end_list migrated "$migration"
}

# A release that failed after its migration migrates again at its next attempt: somebody may have restored a dump meanwhile.
forget_later_migrations() { truncate --size "$(sed "/^$migration\$/q" migrated | wc -c)" migrated; }

# A new env can break the application as new code can, so a release is tested with each env.
is_tested() { has_line "$release/tested" "$env_digest"; }

# The units read their release's copy of "env", so a new env reaches none of them before it is tested.
has_env() { [[ -e $release/env && $(<"$release/env") = "$(<./env)" ]]; }

copy_env() {
  install -m 600 env "$release/env.$$"
  sync "$release/env.$$"
  mv -T "$release/env.$$" "$release/env"
}

is_ready() { is_built && is_tested && is_migrated; }
is_staged() { [ next -ef "$release" ] && is_ready; }
is_switched() { [ current -ef "$release" ] && is_ready && has_env && [[ -e history && $'\n'$(<history) = *$'\n'"$id" ]]; }

# lists_commit FILE fails for a new commit. Such a commit needs each step, so its code need not be read.
lists_commit() { find_commit && [[ -e $1 && $(<"$1") = *"$commit"-* ]]; }

link() {
  has_env || copy_env
  [ ! "$1" -ef "$release" ] || return 0
  [ "$1" = next ] || keep_current_static
  ln -sfn "releases/$id" "current.$$"
  mv -T "current.$$" "$1"
}

make_ready() {
  migrate
  if ! is_tested; then
    run_before_switch
    end_list "$release/tested" "$env_digest"
  fi
}

stage() {
  make_ready
  link next
}

switch() {
  make_ready
  has_line history "$id" || prune "$keep"
  # The module of golem 1.0.0 had its one environment at "venv". The application runs from there until the first switch is over.
  if is_python && [[ ! -L venv && (! -e venv || -L current) ]]; then
    rm -rf venv
    ln -s current/venv venv
  fi
  link current # first, so that the way back works on a full disk
  forget_later_migrations
  end_list history "$id"
}

case $* in
build)
  find_release
  if is_switched; then forget_later_migrations; else build; fi # after a failed release, golem runs only this step for the old one
  note_commit                                                 # an older module may have built the release
  ;;
migrate | stage | switch)
  find_release
  "$1"
  ;;
"needs migrate" | "needs stage" | "needs switch")
  trap 'exit 0' EXIT # after an error, too: the step then says what is wrong
  [ "$2" = switch ] && list=history || list=migrated
  lists_commit "$list" || exit
  find_release
  trap - EXIT
  case $2 in
  migrate) ! is_migrated ;;
  stage) ! is_staged ;;
  switch) ! is_switched ;;
  esac
  ;;
is-done | "is-done next")
  lists_commit history
  find_release
  is_switched && { (($# == 1)) || is_staged; }
  ;;
link | "link next")
  find_release
  if is_ready; then link "${2:-current}"; fi
  ;;
"run "*)
  release=$dir/current
  as_app "${@:2}"
  ;;
remove)
  [ ! -L venv ] || rm venv
  rm -rf next current current.[0-9]* history{,.new} migrated{,.new} releases venvs "$cache"
  ;;
*) fail "usage: $name-run PROGRAM [ARGUMENT...]" ;;
esac
