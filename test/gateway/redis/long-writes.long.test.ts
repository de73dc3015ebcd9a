/** A write to one list whose reply is beyond the limits of an atomic operation. */
import t from 'tap';
import type { Reply } from '../../clients/resp-reply.ts';
import { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';

const ELEMENT = Buffer.alloc(2 ** 20, 'x');
const COUNT = 34;

const cluster = await Cluster.formed({ nodes: ['a'] });
Object.assign(cluster.network, { pieceBytesMax: 0, windowBytes: 2 ** 26 });
const client = await RespClient.connect(cluster, 'a');
const POP = ['LPOP', 'list', `${COUNT}`];

function bytesIn(reply: Reply): number {
  if ('items' in reply) return reply.items.reduce((sum, item) => sum + bytesIn(item), 0);
  return 'bytes' in reply ? reply.bytes.length : 0;
}

for (const [name, commands, index] of [
  ['alone', [POP], 0],
  ['in a pipeline', [['RPUSH', 'list', 'last'], POP, ['LPOP', 'list']], 1],
  ['in MULTI', [['MULTI'], POP, ['EXEC']], 2],
] as const)
  t.test(name, async (t) => {
    for (let i = 0; i < COUNT; i++) await client.run('RPUSH', 'list', ELEMENT);
    const reply = (await cluster.until(client.pipeline(commands)))[index];
    t.equal(bytesIn(reply!), COUNT * ELEMENT.length);
    t.equal(await client.run('EXISTS', 'list'), ':0');
  });
