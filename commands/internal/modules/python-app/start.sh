#!/bin/sh
# Managed by golem. start PROGRAM [ARGUMENT...]
# Runs a program in the release of the working directory. Links are resolved first, so the program keeps this release after a switch.
cd -P . || exit
[ ! -L ../venv ] || PATH=$(cd -P ../venv && pwd)/bin:$PATH || exit
[ ! -s ../commit ] || { read -r GOLEM_COMMIT <../commit && export GOLEM_COMMIT; }
exec "$@"
