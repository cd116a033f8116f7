# A host's sh runs this to start golem. $1 is --state and $2 is --root; both may be empty.
# It reaches the host as one line in single quotes, through a login shell that may be fish or csh. So each line ends a
# command with a semicolon, and none has a single quote, a backslash or an exclamation mark.
state=${1:-$GOLEM_STATE};
cache=${XDG_CACHE_HOME:-$HOME/.cache}/golem;
if [ -n "$state" ]; then first=$state.bin;
# An image does not get golem with its journal.
elif [ -n "$2" ]; then first=$cache;
elif [ "$(id -u)" = 0 ]; then first=/var/lib/golem/planroom.db.bin;
else first=${XDG_STATE_HOME:-$HOME/.local/state}/golem/planroom.db.bin;
fi;
echo; echo "golem-far-end: system $(uname -s -m)";
read -r name size || exit 1;
for dir in "$first" "$cache"; do
  if [ -O "$dir" ] && [ -O "$dir/$name" ] && [ -x "$dir/$name" ] && [ "$(wc -c <"$dir/$name")" -eq "$size" ]; then
    exec "$dir/$name" far-end;
  fi;
done;
for dir in "$first" "$cache"; do
  new=$dir/new-$$;
  (umask 077 && mkdir -p "$dir" && [ -O "$dir" ] && : >"$new" && chmod 700 "$new") || continue;
  if "$new" 2>/dev/null; then
    echo "golem-far-end: send";
    read -r packed && head -c "$packed" 2>/dev/null | gzip -dc >"$new" && { sync "$new" 2>/dev/null; mv -f "$new" "$dir/$name"; } &&
      exec "$dir/$name" far-end;
    rm -f "$new";
    echo "cannot store golem in $dir" >&2;
    exit 1;
  fi;
  rm -f "$new";
  echo "no program may run in $dir (noexec)" >&2;
done;
echo "there is no directory to store golem in" >&2;
exit 1
