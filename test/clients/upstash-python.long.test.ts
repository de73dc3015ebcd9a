/** The Python library upstash-redis against a cluster. The test installs it from PyPI into a virtual environment. */
import t from 'tap';
import { formHttpCluster } from '../process/http-cluster.ts';
import { installPythonLibrary } from './python.ts';
import { runTool, testWith } from './tools.ts';

const PACKAGE = 'upstash-redis==1.8.0';

/** Prints the `ascii()` of each result, which shows its type. */
const PROGRAM = `
import sys
sys.path.insert(0, sys.argv[1])
from upstash_redis import Redis

redis = Redis(url=sys.argv[2], token="any", rest_encoding=sys.argv[3] or None, rest_retries=0, allow_telemetry=False)
def show(result):
    print(ascii(result))

show(redis.set("id", 1234567890123456789, ex=3600))
show(redis.get("id"))
show(redis.incr("id"))
show(redis.mset({"ok": "OK", "bom": "\\ufeffx"}))
show(redis.mget("ok", "bom", "none"))
show(redis.pipeline().set("n", 1).incrby("n", 41).get("n").exec())
show(redis.multi().set("n", 0.1).incrbyfloat("n", 1).exec())
`;

testWith(t, ['python3'], 'upstash-redis for Python', async (t) => {
  const packages = await installPythonLibrary(t, PACKAGE);
  if (packages === undefined) return;
  const { urls } = await formHttpCluster(t);
  for (const path of ['/redis', '/redis/'])
    for (const encoding of ['base64', '']) {
      const { stdout, stderr } = await runTool(t, 'python3', [
        '-c',
        PROGRAM,
        packages,
        urls[0] + path,
        encoding,
      ]);
      const expected = [
        'True',
        "'1234567890123456789'",
        "'1234567890123456790'",
        'True',
        "['OK', '\\ufeffx', None]",
        "[True, 42, '42']",
        '[True, 1.1]',
      ];
      t.strictSame([stdout.trim().split('\n'), stderr], [expected, ''], `${path} ${encoding}`);
    }
});
