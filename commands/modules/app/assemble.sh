#!/bin/bash
# Managed by golem. Fills a new release. The script "release" sources this file.
# shellcheck disable=SC2154 # that script sets the variables

code=$(realpath -m "$release/code")

# create_target PATH TARGET starts the lasting data as a copy of the code's path, or as an empty directory. A name with a dot
# stands for a file, which the application creates. The application owns the place, so root does not write there.
create_target() {
  [[ ! -e $2 && ! -L $2 ]] || return 0
  step mkdir -p "$(dirname "$2")"
  if [ -e "$code/$1" ]; then
    step rm -rf "$2.unfinished"
    local from=$1
    [ ! -d "$code/$1" ] || from=$1/. # Rust's cp -H does not follow a link to a directory
    step cp -RH -- "$from" "$2.unfinished"
    step mv -T "$2.unfinished" "$2"
  elif [[ ${1##*/} != *.* ]]; then
    step mkdir "$2"
  fi
}

has_data() { [[ -e $1 && -n $(find -H "$1" ! -type d -print -quit) ]]; }

# keep_data_in_reach PATH TARGET fails if the running release has the path's data in another place, and the target has none.
keep_data_in_reach() {
  local old
  old=$(readlink "current/code/$1") || return 0
  [[ $old = /* && $old != "$source"/* && $old != "$dir"/* && ! $old -ef $2 ]] && has_data "$old" && ! has_data "$2" || return 0
  fail "the shared path $1 would start empty in $2, while its data is in $old. Stop $name and copy the data with cp -aT, or keep its place: shared = { \"$1\" = \"$old\" }"
}

# The site denies a directory by its .htaccess, so that file reaches the lasting data even from a later commit.
add_htaccess() {
  [[ ! -f $code/$1/.htaccess || ! -d $2 || -e $2/.htaccess || -O $2 ]] || step cp -- "$1/.htaccess" "$2/"
}

link_shared() {
  local i path target
  for i in "${!shared_paths[@]}"; do
    path=${shared_paths[i]%/} target=${shared_targets[i]%/}
    is_in_code "$(dirname -- "$path")" || fail "the shared path $path leaves the code: a directory above it is a link, or is shared"
    keep_data_in_reach "$path" "$target"
    create_target "${shared_paths[i]}" "$target"
    add_htaccess "$path" "$target"
    mkdir -p "$(dirname "$code/$path")"
    rm -rf "${code:?}/$path"
    ln -s "$target" "$code/$path"
  done
}

link_public() {
  local page root
  [ -d "$code/$public" ] || fail "static names $public, but neither the code nor its build has that directory"
  root=$(realpath "$code/$public")
  [[ $root/ = "$code"/* ]] || fail "the document root $public leaves the code: it is a link, or is shared"
  ln -s "$root" "$release/public"
  for page in "${pages[@]}"; do
    [[ -f $release/public$page || -f $release/public$page/index.html ]] || fail "health or fallback names $page, but the release has no such page"
  done
}

# nginx makes a file's ETag from its time and size. Builds may fix the times of pages, and archives those of all files.
renew_times() {
  local names='*.html'
  [ -n "$head" ] || names='*'
  find "$release/public/" "${static[@]/#/$release/static/}" -type f -name "$names" -exec touch {} +
}

copy_code
install -m 600 env "$release/env"
link_shared
build_code
chmod -R g+rX,go-w "$code" # root owns the built files now; the application must read them, and must not write beside them
link_shared                # the build may have replaced a link
publish_static
link_public
renew_times
guard_links public/. "${shared_paths[@]/#/code/}"
as_app "$dir/instance" find "${programs[@]}"
