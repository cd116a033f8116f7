# A host's sh runs this for golem exec. The rules at the top of start.sh apply.
# $1 is the command, escaped for printf. $2 is an id, by which exec_stop.sh recognizes this shell. $3 is empty for --raw.
# This shell's own messages, like "Killed", are no part of the command's output.
exec 3>&2 2>/dev/null;
echo; echo "golem-far-end: exec $$";
# The command waits for a line from golem, so a login that golem has given up runs nothing.
read -r golem_line || exit 1;
echo "golem-far-end: stderr" >&3;
(exec 2>&3 3>&- && golem_line=$(printf %b "$1") && eval "$golem_line");
code=$?;
# ssh exits 255 for a lost connection, too.
if [ $code = 255 ] && [ -n "$3" ]; then echo "golem-far-end: exit 255" >&3; fi;
exit $code
