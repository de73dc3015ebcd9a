# Two emulated arm64 nodes in a cluster with a native one. run.sh starts it in the scratch directory.
source "$(dirname "$0")/scenario.sh"
ln -sfn usr/lib arm64/lib
# The default CPU has pointer authentication, which is slow to emulate.
emulated=(qemu-aarch64 -cpu cortex-a72 -L "$PWD/arm64" arm64/usr/bin/node)
kvcli=(quoral/dist/cli/kvcli.js -h 127.0.0.1:7400 --timeout 10s)
pids=()

# Usage: start NUMBER NODE...
start() {
  "${@:2}" quoral/dist/cli/kvd.js --name "n$1" --listen "127.0.0.$1:7400" --data "data/n$1" \
    --join 127.0.0.1:7400,127.0.0.2:7400,127.0.0.3:7400 --bootstrap-expect 3 >> data/nodes.log 2>&1 &
  pids[$1]=$!
}

client() { node "${kvcli[@]}" "$@"; }
logs() { cat data/nodes.log; }
start_all() {
  start 1 "${emulated[@]}"
  start 2 "${emulated[@]}"
  start 3 node
}
crash_n2() {
  kill -KILL "${pids[2]}"
  wait "${pids[2]}" || true
  start 2 "${emulated[@]}"
}
stop_all() {
  kill "${pids[@]}"
  for pid in "${pids[@]}"; do wait "$pid"; done
}

expect arm64 "${emulated[@]}" -p process.arch
rm -rf data
mkdir data
trap stop_all EXIT
start_all
scenario
expect hello "${emulated[@]}" "${kvcli[@]}" get greeting
