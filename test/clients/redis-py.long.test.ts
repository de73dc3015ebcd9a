/** The Python library redis-py with its default settings: pipelines, which are transactions, WATCH, and locks. */
import t from 'tap';
import { installPythonLibrary } from './python.ts';
import { startServers } from './servers.ts';
import { runTool, testWith } from './tools.ts';

const PACKAGE = 'redis==8.2.1';
const RUN_MS_MAX = 120_000;

/** Prints one line for each use. Its two clients connect to different nodes. */
const PROGRAM = `
import sys
from concurrent.futures import ThreadPoolExecutor
sys.path.insert(0, sys.argv[1])
import redis

r, other = (redis.Redis.from_url("redis://" + address) for address in sys.argv[2:4])

def failure_of(action):
    try:
        action()
    except redis.RedisError as error:
        return type(error).__name__

pipe = r.pipeline()
pipe.set("py:foo", 5).set("py:bar", 18.5).set("py:blee", "hello world!").incr("py:foo").get("py:bar")
print("pipeline", pipe.execute(), other.mget("py:foo", "py:blee"))

r.mset({"py:from": 100, "py:to": 0})
with r.pipeline() as pipe:
    pipe.watch("py:from", "py:to")
    other.incr("py:to")
    pipe.multi()
    pipe.set("py:from", 0).set("py:to", 100)
    print("watch", failure_of(pipe.execute), other.mget("py:from", "py:to"))

def transfer(pipe):
    source, target = int(pipe.get("py:from")), int(pipe.get("py:to"))
    pipe.multi()
    pipe.set("py:from", source - 10).set("py:to", target + 10)

with ThreadPoolExecutor(2) as pool:
    list(pool.map(lambda client: client.transaction(transfer, "py:from", "py:to"), [r, other] * 3))
print("transaction", r.mget("py:from", "py:to"))

lock, rival = r.lock("py:lock", timeout=300), other.lock("py:lock", timeout=300)
print("acquire", lock.acquire(), rival.acquire(blocking=False), lock.owned(), rival.locked())
print("extend", lock.extend(600), other.ttl("py:lock") > 300, lock.reacquire(), other.ttl("py:lock") <= 300)
lock.release()
print("release", rival.acquire(blocking=False))
r.set("py:lock", "taken over")
print("lost", failure_of(rival.release), r.getdel("py:lock"))
with r.lock("py:lock"):
    print("with", other.exists("py:lock"), end=" ")
print(other.exists("py:lock"))
`;

testWith(t, ['python3'], 'redis-py', async (t) => {
  const packages = await installPythonLibrary(t, PACKAGE);
  if (packages === undefined) return;
  const { addresses } = await startServers(t);
  const args = ['-c', PROGRAM, packages, addresses[0]!, addresses.at(-1)!];
  const { stdout, stderr } = await runTool(t, 'python3', args, { boundMs: RUN_MS_MAX });
  t.equal(stderr, '');
  t.strictSame(stdout.trim().split('\n'), [
    "pipeline [True, True, True, 6, b'18.5'] [b'6', b'hello world!']",
    "watch WatchError [b'100', b'1']",
    "transaction [b'40', b'61']",
    'acquire True False True True',
    'extend True True True True',
    'release True',
    "lost LockNotOwnedError b'taken over'",
    'with 1 0',
  ]);
});
