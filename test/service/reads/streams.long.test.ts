/** Streamed replies on a virtual cluster, through all three protocols. */
import t from 'tap';
import type { NodeOptions } from '../../../src/node/options.ts';
import { show } from '../../clients/resp-reply.ts';
import { HttpRig } from '../../gateway/http/rig.ts';
import { times } from '../../pages/request-rig.ts';
import { codeOf } from '../../support/code-of.ts';
import { RespClient } from '../../support/resp-client.ts';
import { LONG_MS, Rig } from '../transfers/rig.ts';

const PIECE_BYTES = 32 * 1024;
/** More than a socket takes. */
const ELEMENTS = times(1000, (i) => `${i}`.padEnd(1000, '.'));
const WHOLE = JSON.stringify(ELEMENTS);
const LRANGE = ['LRANGE', 'list', '0', '-1'];

/** `outsider` is no replica of the list. */
async function start(options: Partial<NodeOptions> = {}) {
  const nodes = ['a', 'b', 'c', 'd'];
  const rig = await Rig.start({ nodes, options: { pageBytes: 2048, pieceBytes: PIECE_BYTES, ...options } });
  const { cluster, kv } = rig;
  cluster.network.pieceBytesMax = 0;
  cluster.network.windowBytes = 64 * 1024;
  await cluster.until(kv.command('RPUSH', 'list', ...ELEMENTS));
  await cluster.run(1000);
  const replicas = nodes.filter((name) => rig.pages(name) > 0);
  const outsider = nodes.find((name) => !replicas.includes(name))!;
  const memoryOf = (name: string) => cluster.machine(name).node!.host!.service.memory;
  return {
    ...{ rig, cluster, kv, replicas, outsider, memoryOf },
    streams: () =>
      nodes
        .filter((name) => cluster.isRunning(name))
        .reduce((sum, name) => sum + memoryOf(name).counters.streams, 0),
    /** Sends the commands, and reads nothing until the result is called. */
    async stalled(node: string, ...commands: string[][]) {
      const client = await RespClient.connect(cluster, node);
      client.stopReading();
      const replies = client.pipeline(commands);
      await cluster.run(300);
      const readOn = async () => {
        client.readOn();
        return (await cluster.until(replies)).map((reply) => (reply === undefined ? 'closed' : show(reply)));
      };
      return Object.assign(readOn, { client });
    },
  };
}

const asJson = (shown: string) => shown.replaceAll(', ', ',');
/** Names the whole list, so that a failure is readable. */
const brief = (replies: readonly string[]) =>
  replies.map((reply) => (asJson(reply) === WHOLE ? 'whole' : reply.slice(0, 60)));

t.test('a stalled reader holds little memory, and gets its version after a delete and a sweep', async (t) => {
  const { rig, cluster, kv, outsider, replicas, stalled, memoryOf } = await start({ cacheBytes: 0 });
  const readers = [await stalled(outsider, LRANGE), await stalled(replicas[0]!, LRANGE)];
  t.ok(memoryOf(outsider).ledger.usedBytes < 256 * 1024);
  await cluster.until(kv.delete('list'));
  await cluster.run(LONG_MS);
  for (const readOn of readers) t.strictSame(brief(await readOn()), ['whole']);
  await rig.freed();
  t.equal(memoryOf(outsider).ledger.kept, 0);
});

t.test('a reader that never reads, or leaves, loses its pin', async (t) => {
  const { rig, cluster, kv, outsider, stalled } = await start();
  const [silent, leaving] = [
    await stalled(outsider, LRANGE),
    await stalled(outsider, LRANGE, LRANGE, ['PING']),
  ];
  leaving.client.close();
  await cluster.until(kv.delete('list'));
  await rig.freed(100_000);
  t.strictSame(await silent(), ['closed']);
});

t.test('a reply keeps its place in a pipeline', async (t) => {
  const { cluster, outsider, stalled, streams } = await start();
  for (const mode of ['fenced', 'strict']) {
    const lines = [
      `QUORAL PIPELINE ${mode}`,
      'SET k 1',
      '',
      'GET k',
      '',
      'RPUSH list x',
      'RPOP list',
      '',
      'LLEN list',
    ];
    lines.push('CLIENT REPLY ON', 'LPOS list none', 'PING');
    const readOn = await stalled(outsider, ...lines.map((line) => (line === '' ? LRANGE : line.split(' '))));
    const expected = [
      '+OK',
      '+OK',
      'whole',
      '"1"',
      'whole',
      ':1001',
      '"x"',
      'whole',
      ':1000',
      '+OK',
      '$-1',
      '+PONG',
    ];
    t.strictSame(brief(await readOn()), expected, mode);
  }
  t.equal(streams(), 8, 'also behind a batch of writes');
  const client = await RespClient.connect(cluster, outsider);
  client.send('CLIENT REPLY SKIP\r\nLRANGE list 0 -1\r\n');
  t.equal(await client.run('PING'), '+PONG', 'a suppressed reply is not sent');
});

t.test('a client may write a long pipeline before it reads', async (t) => {
  const { cluster, kv, outsider, stalled } = await start();
  const writes = times(10, (i) => ['SET', `k${i}`, 'v'.repeat(1024 * 1024)]);
  const readOn = await stalled(outsider, LRANGE, ['DEL', 'list'], ['MSET', 'a', '1', 'b', '2'], ...writes);
  await cluster.eventually(async () => (await cluster.until(kv.type('k9'))) !== null);
  t.strictSame(brief(await readOn()).slice(0, 3), ['whole', ':1', '+OK']);
});

t.test('a message does not interrupt the reply of a subscriber', async (t) => {
  const { cluster, kv, outsider } = await start();
  const client = await RespClient.connect(cluster, outsider);
  await client.lines('HELLO 3', 'SUBSCRIBE news');
  client.stopReading();
  client.send('LRANGE list 0 -1\r\n');
  await cluster.run(300);
  await cluster.until(kv.publish('news', 'x'));
  client.readOn();
  await cluster.eventually(() => client.replies.length === 4);
  t.equal(brief(client.replies)[2], 'whole');
});

t.test('a reply outlasts all replicas but one, and then its connection closes', async (t) => {
  const { cluster, replicas, outsider, stalled, memoryOf } = await start({ cacheBytes: 0 });
  const [first, second] = [await stalled(outsider, LRANGE), await stalled(outsider, LRANGE, ['PING'])];
  cluster.crash(replicas[0]!);
  cluster.pause(replicas[1]!);
  t.strictSame(brief(await first()), ['whole']);
  cluster.crash(replicas[1]!);
  cluster.crash(replicas[2]!);
  t.strictSame(await second(), ['closed', 'closed']);
  t.equal(memoryOf(outsider).ledger.kept, 0);
});

t.test('a read whose root was swept before the pin reads the key again', async (t) => {
  const { cluster, kv, outsider, stalled } = await start({ cacheBytes: 0 });
  const streams = cluster.machine(outsider).node!.host!.service.reads.streams!;
  const { open } = streams;
  streams.open = async (...args) => {
    streams.open = open;
    await kv.delete('list');
    await new Promise<void>((resolve) => cluster.clock.setTimer(15_000, resolve));
    return streams.open(...args);
  };
  const readOn = await stalled(outsider, LRANGE);
  await cluster.run(15_000);
  t.strictSame(await readOn(), ['[]']);
});

t.test('many readers stay within the memory budget', async (t) => {
  const limitBytes = 512 * 1024;
  const { cluster, outsider, memoryOf } = await start({ clientMemoryBytes: limitBytes });
  const clients = await cluster.until(Promise.all(times(30, () => RespClient.open(cluster, outsider))));
  const replies = await cluster.until(
    Promise.all(clients.map((client) => client.ask('LRANGE', 'list', '0', '299'))),
  );
  t.strictSame(
    [...new Set(replies.map((reply) => asJson(show(reply!)) === JSON.stringify(ELEMENTS.slice(0, 300))))],
    [true],
  );
  const { peakBytes, disconnects, streams } = memoryOf(outsider).status();
  t.ok(peakBytes < 1.5 * limitBytes, `${peakBytes} bytes`);
  t.strictSame([disconnects, streams], [0, 30]);
});

t.test('the library', async (t) => {
  const { rig, cluster, kv, streams } = await start();
  const read = () => kv.command('LRANGE', 'list', 0, -1).then((reply) => JSON.stringify(reply));
  t.strictSame(
    brief(await cluster.until(Promise.all(times(10, read)))),
    times(10, () => 'whole'),
    'reads many at once',
  );
  t.equal(streams(), 10);

  /** Calls `interrupt` once, at a request for a piece. */
  const atPiece = (interrupt: (node: string) => void) => {
    let isDue = true;
    for (const name of cluster.names) {
      const table = cluster.machine(name).node!.host!.service.reads.streams!;
      const { use } = table;
      table.use = (...args) => {
        if (isDue) cluster.clock.defer(() => interrupt(name));
        isDue = false;
        return use.apply(table, args);
      };
    }
  };
  let lost = '';
  atPiece((name) => {
    lost = name;
    cluster.crash(name);
  });
  t.strictSame(brief([await cluster.until(read(), 5000)]), ['whole'], 'starts over if the node is lost');
  await cluster.restart(lost);
  await cluster.linked();

  atPiece((name) => {
    lost = name;
    cluster.pause(name);
  });
  t.strictSame(brief([await cluster.until(read(), 2000)]), ['whole'], 'or if it is frozen');
  cluster.resume(lost);
  await cluster.linked();

  const aborter = new AbortController();
  atPiece(() => aborter.abort());
  const aborted = codeOf(kv.listRange('list', 0, -1, { signal: aborter.signal }));
  t.equal(await cluster.until(aborted), 'ABORTED');
  await cluster.until(kv.delete('list'));
  await rig.freed(LONG_MS);
});

t.test('close() waits for a long reply, and refuses further reads', async (t) => {
  const { cluster, kv } = await start();
  const read = () => kv.listRange('list', 0, -1);
  const [before, , after] = await cluster.until(Promise.all([read(), kv.close(), codeOf(read())]));
  t.strictSame([before.length, after], [ELEMENTS.length, 'CLOSED']);
});

t.test('HTTP', async (t) => {
  const { cluster, outsider, replicas, streams } = await start({ cacheBytes: 0 });
  const http = new HttpRig(cluster);
  const ask = (path: string, body: unknown) =>
    http.askNode(outsider, `POST ${path}`, { body: JSON.stringify(body) });
  t.equal((await ask('/redis', LRANGE)).text, `{"result":${WHOLE}}\n`);
  const { text } = await ask('/redis/pipeline', [LRANGE, ['LPOS', 'list', ELEMENTS[999]], LRANGE]);
  t.equal(text, `[{"result":${WHOLE}},{"result":999},{"result":${WHOLE}}]\n`);
  t.equal(streams(), 4);
  cluster.clock.setTimer(60, () => {
    for (const name of replicas) cluster.crash(name);
  });
  await t.rejects(
    ask('/redis', LRANGE),
    /the rest of a long reply/,
    'a response that breaks off does not end like a whole one',
  );
  t.strictSame(http.defects, []);
});

t.test('an HTTP pipeline whose long reply breaks off does not deny its earlier writes', async (t) => {
  const { cluster, outsider, replicas, streams } = await start({ cacheBytes: 0 });
  const crashInStream = (): void => {
    if (streams() === 0) cluster.clock.setTimer(1, crashInStream);
    else for (const name of replicas) cluster.clock.setTimer(15, () => cluster.crash(name));
  };
  crashInStream();
  const body = JSON.stringify([['INCR', 'n'], LRANGE]);
  const { status, text } = await new HttpRig(cluster).askNode(outsider, 'POST /redis/pipeline', { body });
  t.equal(status, 504);
  t.ok(/the rest of a long reply.*it may have happened/.test(text), text.slice(0, 200));
});
