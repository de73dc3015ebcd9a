/** Streams that the installed Redis cannot produce: with pending entries that XNACK has released, or with invalid contents. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { startNode } from '../../../cli/embed.ts';
import { CollectionSorter } from '../../../cli/transfer/large/collection-sorter.ts';
import { closeValue, inMemory } from '../../../cli/transfer/large/spooled-collection.ts';
import type { PieceReader } from '../../../cli/transfer/redis/piece-reader.ts';
import { type Command, itemsIn } from '../../../cli/transfer/redis/pipeline.ts';
import { groupProgress, streamPieces } from '../../../cli/transfer/redis/stream-pieces.ts';
import { COMMANDS, collectionOf } from '../../../cli/transfer/redis/types.ts';
import type { Collection } from '../../../src/collections/collection.ts';
import { REPLY_LIMITS, ReplyReader } from '../../../src/wire/resp/reply-reader.ts';
import { projectRoot } from '../../support/project-root.ts';
import { FakeRedis } from '../fake-redis.ts';
import { kvcli, send, wordsOf } from './rig.ts';

type Server = (command: Command) => string;

const RECORDED = readFileSync(
  join(projectRoot(), 'test/cli/migration/fixtures/released-entries.txt'),
  'latin1',
).split('\n');
const OTHER_REPLIES: Readonly<Record<string, string>> = {
  SCAN: '*2|$1|0|*1|$1|s|',
  TYPE: '+stream|',
  XLEN: ':6|',
  EXISTS: ':1|',
  PTTL: ':-1|',
  XREVRANGE: '*1|*2|$3|7-0|*2|$1|a|$1|1|',
};

/** Replies as recorded, after the edit. */
function serverWith(edit = (reply: string) => reply): Server {
  return (command) => {
    const at = RECORDED.indexOf(command.map((word) => word || '""').join(' '));
    const reply = at < 0 ? (OTHER_REPLIES[command[0]!] ?? '-ERR unknown command|') : RECORDED[at + 1]!;
    return edit(reply).replaceAll('|', '\r\n');
  };
}

function readerOf(server: Server): PieceReader {
  const reader: Pick<PieceReader, 'key' | 'ask' | 'nextCount'> = {
    key: 's',
    ask: async (command) => {
      const [reply] = new ReplyReader(REPLY_LIMITS).read(Buffer.from(server(command), 'latin1'));
      return itemsIn(reply);
    },
    nextCount: (count) => 8 * count,
  };
  return reader as PieceReader;
}

async function readWhole(server: Server): Promise<Collection> {
  return collectionOf('stream', await readerOf(server).ask(COMMANDS.stream.read('s')))!;
}

async function readInPieces(server: Server): Promise<Collection> {
  const sorter = new CollectionSorter('stream');
  try {
    for await (const piece of streamPieces(readerOf(server))) sorter.add((await piece.convert())!);
    const spooled = await sorter.finish(async () => {});
    const collection = inMemory(spooled);
    closeValue(spooled);
    return collection;
  } finally {
    sorter.close();
  }
}

await t.test('released entries are imported, and can be claimed at once', async (t) => {
  const node = await startNode();
  t.teardown(() => node.close());
  for (const options of [['--dry-run'], [], ['--verify']]) {
    const network = () => new FakeRedis(serverWith());
    const { exitCode, text } = await kvcli(node.address, ['import', 'redis://source/0', ...options], {
      network,
    });
    t.equal(exitCode, 0, text);
  }
  const ask = async (line: string) => wordsOf((await send(node.address, [line.split(' ')]))[0]);
  const pending = async (group: string) =>
    (await ask(`XPENDING s ${group} - + 9`)).filter((_, i) => i % 4 !== 2).join();
  t.equal(await pending('g'), `1-0,,0,2-0,c,1,3-0,c,2,4-0,,${Number.MAX_SAFE_INTEGER},5-0,,1,6-0,d,1,7-0,,5`);
  t.equal(await pending('h'), '1-0,,2,2-0,released-1,1,3-0,,1', 'a consumer with the empty name gets none');
  // The cursor, the claimed entries, and the deleted one. Entry 3 was delivered at the time 1234.
  t.strictSame(await ask(`XAUTOCLAIM s g new ${10 ** 12} 0 JUSTID`), [
    '0-0',
    '1-0',
    '3-0',
    '4-0',
    '7-0',
    '5-0',
  ]);
});

await t.test('the pieces of a stream with released entries add up to the whole', async (t) => {
  t.strictSame((await readInPieces(serverWith())).encode(), (await readWhole(serverWith())).encode());
});

await t.test('acknowledging a released entry counts as a change', async (t) => {
  const acknowledged = serverWith((reply) => reply.replace('pel-count|:7|', 'pel-count|:6|'));
  t.not(await groupProgress(readerOf(acknowledged)), await groupProgress(readerOf(serverWith())));
});

await t.test('what the cluster would refuse fails the conversion', async (t) => {
  const cases = [
    ['entries-added|:7|', `entries-added|:${-(2n ** 63n)}|`, /more entries than were added/],
    ['last-generated-id|$3|7-0', 'last-generated-id|$3|1-0', /above its last id/],
    ['$3|1-0|*2|$1|a', '$3|0-0|*2|$1|a', /the id 0-0/],
    ['$3|2-0|*2|$1|a|$1|1', '$3|2-0|*0', /invalid entry/],
  ] as const;
  for (const [recorded, edited, message] of cases)
    for (const read of [readWhole, readInPieces])
      await t.rejects(read(serverWith((reply) => reply.replace(recorded, edited))), {
        reason: 'type',
        message,
      });
});
