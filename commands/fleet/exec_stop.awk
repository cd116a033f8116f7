# exec_stop.sh runs this to find the processes of a command. The rules at the top of start.sh apply.
# Each line of input is "/proc/PID/stat:" and that file's text. ids lists the command's known pids, groups and sessions, shared is a
# session that others use too, and since is the command's start time.
# It prints assignments for sh: the new ids, the command's living processes, and the younger orphans that are not among them.
# sees_all is empty if /proc hides the processes of other users.
BEGIN { for (n = split(ids, words); n > 0; n--) known[words[n]] = 1; };
{
  split($0, path, "/"); pid = path[3];
  if (pid == 1) sees_all = 1;
  sub(/.*[)] /, "");
  has_ended = $1 == "Z" && $18 == 1;
  if (NF < 20 || has_ended) next;
  parent[pid] = $2; group[pid] = $3; session[pid] = $4; started[pid] = $20;
};
END {
  do {
    has_grown = 0;
    for (pid in parent) {
      is_related = (parent[pid] in known) || (group[pid] in known) || (session[pid] in known);
      if (pid in member) continue;
      if (is_related || (pid in known)) {
        member[pid] = has_grown = 1;
        known[pid] = known[group[pid]] = in_use[pid] = in_use[group[pid]] = 1;
        if (session[pid] == shared) continue;
        known[session[pid]] = in_use[session[pid]] = 1;
      };
    };
  } while (has_grown);
  for (id in in_use) new_ids = new_ids " " id;
  for (pid in parent) {
    if (pid in member) alive = alive " " pid;
    else if (parent[pid] == 1 && started[pid] + 0 >= since + 0) orphans = orphans " " pid;
  };
  q = sprintf("%c", 34);
  print "ids=" q new_ids q " alive=" q alive q " orphans=" q orphans q " sees_all=" sees_all;
}
