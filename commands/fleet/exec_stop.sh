# A host's sh runs this to stop the process group of exec.sh. The rules at the top of start.sh apply.
# $1 is the pid of that script's shell, and $2 its id. A new login may reach another machine, or find the pid reused.
echo; echo "golem-far-end: stop";
grep -qsF "$2" /proc/$1/cmdline || exit 1;
read -r skipped skipped skipped skipped group skipped </proc/$1/stat || exit 1;
# OpenSSH gives each login a group of its own. Another server might not.
grep -qsF "$2" /proc/$group/cmdline /proc/$group/environ || exit 1;
kill -TERM -$group;
for tenth in $(seq 30); do kill -0 -$group || exit 0; sleep 0.1; done;
kill -KILL -$group
