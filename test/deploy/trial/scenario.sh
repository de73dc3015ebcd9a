# What every trial does to its cluster of n1, n2 and n3. The caller defines:
#   client ARGS  runs kvcli against n1
#   crash_n2     kills n2 with SIGKILL, and returns once it was started again
#   stop_all     stops the nodes, and fails unless each exits with 0
#   start_all    starts them again
#   logs         prints their logs
set -euo pipefail

# The commands in the comment at the top of a deployment file.
setup_commands() { sed -n '/^$/q; s/^#   //p' "$1"; }

expect() {
  local actual
  actual=$("${@:2}") || true
  [ "$actual" = "$1" ] || { echo "${*:2}: expected \"$1\", got \"$actual\"" >&2 && return 1; }
}

eventually() {
  for _ in {1..60}; do
    "$@" 2> /dev/null && return
    sleep 1
  done
  "$@"
}

healthy() { client health --wait 5m --members 3; }
recoveries() { logs | grep -c 'recovery complete' || true; }

scenario() {
  healthy
  eventually client set greeting hello
  eventually expect hello client redis EVAL 'return redis.call("GET", KEYS[1])' 1 greeting

  echo 'A node that crashed finds its commit counter, and needs no recovery.'
  local before
  before=$(recoveries)
  crash_n2
  healthy
  expect "$before" recoveries

  echo 'The data outlasts a restart of all nodes.'
  stop_all
  start_all
  healthy
  eventually expect hello client get greeting
}
