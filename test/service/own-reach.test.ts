/** The quorum probe while a member resyncs. */
import t from 'tap';
import { PARTS } from '../../src/membership/config/move.ts';
import type { Placement } from '../../src/replication/peer.ts';
import { hasAllQuorums } from '../../src/service/cluster/own-reach.ts';

function hasQuorums(down: string, partBehind: number | undefined): boolean {
  const owners = [...'abc'].map((name) => ({ name, isLive: name !== down }));
  const behindSince = Array.from({ length: PARTS }, (_, part) => (part === partBehind ? 2 : 0));
  const absences = new Map([['c', { epoch: 2, behindSince, returning: 0 }]]);
  return hasAllQuorums({
    epoch: 2,
    readQuorum: 0,
    writeQuorum: 0,
    owners: () => owners,
    absences,
  } as unknown as Placement);
}

t.test('a member counts only for the parts that it has resynced', async (t) => {
  t.strictSame([hasQuorums('', 5), hasQuorums('b', 5), hasQuorums('b', undefined)], [true, false, true]);
});
