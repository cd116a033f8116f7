# A host's sh runs this to stop the processes of exec.sh. The rules at the top of start.sh apply.
# $1 is the pid of that script's shell, and $2 its id. A new login may reach another machine, or find the pid reused.
# $3 is exec_stop.awk. The last line of output lists the processes that may still belong to the command, if those are known.
echo; echo "golem-far-end: stop";
grep -qsF "$2" /proc/$1/cmdline || exit 1;
read -r skipped skipped skipped skipped group session skipped </proc/$1/stat || exit 1;
# OpenSSH gives each login a group and a session of its own. Another server might not.
grep -qsF "$2" /proc/$group/cmdline /proc/$group/environ || exit 1;
[ $session = $group ] && shared=0 || shared=$session;
since=$(cut -d" " -f22 /proc/$1/stat); cgroup=$(cat /proc/$1/cgroup); finder=$3; ids="$1 $group";
look() {
  found=$(grep -as "" /proc/[0-9]*/stat | awk -v ids="$ids" -v shared=$shared -v since="$since" "$finder");
  alive=; orphans=; sees_all=; eval "$found";
};
look;
kill -TERM ${alive:--$group};
for tenth in $(seq 30); do look; [ -z "$alive" ] && [ -n "$sees_all" ] && break; sleep 0.1; done;
[ -n "$sees_all" ] || kill -KILL -$group;
for tenth in $(seq 10); do [ -n "$alive" ] || break; kill -KILL $alive; sleep 0.1; look; done;
look;
[ -n "$sees_all" ] || exit 1;
# A daemon has cut its ties to the command. It gets no signal, because it may as well come from another login.
for pid in $orphans; do [ "$(cat /proc/$pid/cgroup)" = "$cgroup" ] && alive="$alive $pid"; done;
echo "golem-far-end: left $alive"
