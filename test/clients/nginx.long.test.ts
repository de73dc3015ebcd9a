/** A cluster behind nginx with its default proxy settings: HTTP/1.0 to the nodes, buffering, and passive health checks. */
import { chownSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { VALUE_BYTES_MAX } from '../../src/base/limits.ts';
import { formHttpCluster } from '../process/http-cluster.ts';
import { freePorts, HOST } from '../process/ports.ts';
import { BOUND_MS, until } from '../process/program.ts';
import { Tool, testWith } from './tools.ts';

const NOBODY = 65_534;

/** Runs nginx as one unprivileged process, with all its files in a temporary directory. */
async function startNginx(t: Test, nodeUrls: readonly string[]): Promise<{ nginx: Tool; url: string }> {
  const [port] = await freePorts(1);
  const prefix = mkdtempSync(join(tmpdir(), 'quoral-nginx-'));
  t.teardown(() => rmSync(prefix, { recursive: true, force: true }));
  const user = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : undefined;
  if (user !== undefined) chownSync(prefix, user.uid, user.gid);
  const tempPaths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];
  const config = `
    daemon off; master_process off; pid nginx.pid; error_log stderr;
    events {}
    http {
      access_log off;
      ${tempPaths.map((name) => `${name}_temp_path ${name};`).join(' ')}
      upstream quoral { ${nodeUrls.map((url) => `server ${new URL(url).host};`).join(' ')} }
      server {
        listen ${HOST}:${port};
        client_max_body_size 0;
        location / { proxy_pass http://quoral; proxy_set_header Host $host; }
      }
    }`;
  writeFileSync(join(prefix, 'nginx.conf'), config, { mode: 0o644 });
  const nginx = new Tool(t, 'nginx', ['-p', prefix, '-c', 'nginx.conf', '-e', 'stderr'], user);
  const url = `http://${HOST}:${port}`;
  await until('nginx responds', async () => (await fetch(`${url}/readyz`)).ok);
  return { nginx, url };
}

testWith(t, ['nginx'], 'behind nginx', async (t) => {
  const { nginx, url } = await startNginx(t, (await formHttpCluster(t)).urls);
  const put = async (path: string, body: Uint8Array) => {
    const response = await fetch(`${url}${path}`, { method: 'PUT', body });
    await response.arrayBuffer();
    return response.status;
  };

  await t.test('server-sent events arrive at once', async (t) => {
    const response = await fetch(`${url}/v1/cluster/events`, { signal: AbortSignal.timeout(BOUND_MS) });
    const reader = response.body!.getReader();
    t.matchStrict(Buffer.from((await reader.read()).value).toString(), /^event: cluster\n/);
    await reader.cancel();
  });

  await t.test(
    'a request that is rejected before its body is read takes no node out of service',
    async (t) => {
      const large = new Uint8Array(VALUE_BYTES_MAX + 1);
      t.equal(await put('/v1/kv/k', large), 413);
      t.equal(await put('/v1/kv/k?ttl=soon', large), 400);
      t.equal(await put('/nowhere', large), 404);
      t.equal(await put('/v1/kv/k?timeout=10s', Buffer.from('small')), 204);
      t.equal(nginx.stderr, '');
    },
  );
});
