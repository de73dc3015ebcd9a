/** The Python library upstash-redis against a cluster. The test installs it from PyPI into a virtual environment. */
import { join } from 'node:path';
import t from 'tap';
import { formHttpCluster } from '../process/http-cluster.js';
import { skip } from '../support/skip.js';
import { runTool, testWith } from './tools.js';

const PACKAGE = 'upstash-redis==1.8.0';
const INSTALL_MS_MAX = 180_000;

const INSTALL = `
import subprocess, sys, venv
venv.create(sys.argv[1], with_pip=True)
subprocess.run([sys.argv[1] + "/bin/pip", "install", "--quiet", "--target", sys.argv[2], sys.argv[3]], check=True)
`;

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
  const { urls, cluster } = await formHttpCluster(t);
  const [environment, packages] = [join(cluster.directory, 'venv'), join(cluster.directory, 'packages')];
  const installed = await runTool(t, 'python3', ['-c', INSTALL, environment, packages, PACKAGE], {
    boundMs: INSTALL_MS_MAX,
  });
  if (installed.code !== 0 && process.env.QUORAL_CLIENT_TOOLS !== 'required')
    return skip(t, `cannot install ${PACKAGE}`);
  t.equal(installed.code, 0, 'the library is installed', { stderr: installed.stderr });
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
