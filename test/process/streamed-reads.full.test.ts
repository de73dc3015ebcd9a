/** The peak memory of real nodes that stream a million members. */
import { connect } from 'node:net';
import t from 'tap';
import { processMib } from '../../bench/servers/process-memory.ts';
import { encodePart } from '../../src/collections/parts.ts';
import { scoreKey } from '../../src/collections/score-key.ts';
import { splitAddress } from '../../src/ports/network.ts';
import { RealCluster } from '../support/real-cluster.ts';

const SIZE = 1_000_000;
const PART_SIZE = 10_000;
const PEAK_MIB_MAX = 320;

const memberAt = (i: number) => `member:${`${i}`.padStart(7, '0')}`;

function* parts(): Generator<Uint8Array> {
  for (const section of [0, 1])
    for (let first = 0; first < SIZE; first += PART_SIZE) {
      const entries = Array.from({ length: PART_SIZE }, (_, at) => {
        const [member, score] = [memberAt(first + at), scoreKey(first + at)];
        return section === 0 ? [member, score] : [score + member];
      });
      yield encodePart('zset', section, entries.flat());
    }
}

/** The size of the reply. */
async function readAll(address: string): Promise<number> {
  const socket = connect(splitAddress(address)).end('ZRANGE z 0 -1 WITHSCORES\r\n');
  let bytes = 0;
  for await (const chunk of socket) bytes += chunk.length;
  return bytes;
}

t.test('ZRANGE WITHSCORES stays far below --max-memory, on a replica and on another node', async (t) => {
  const cluster = await RealCluster.start(t, 2, ['--replicas', '1', '--max-memory', '512MiB']);
  await (await cluster.client()).writeParts('z', 'zset', parts());
  let expected = `*${2 * SIZE}\r\n`.length;
  for (let i = 0; i < SIZE; i++) expected += `$14\r\n${memberAt(i)}\r\n$${`${i}`.length}\r\n${i}\r\n`.length;
  for (const { name, address, program } of cluster.nodes) {
    t.equal(await readAll(address), expected, name);
    const peakMib = processMib(program.pid, 'VmHWM');
    t.ok(peakMib < PEAK_MIB_MAX, `${peakMib} MiB`);
  }
});
