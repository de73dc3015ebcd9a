/**
 * One bug for each rule of the audit of steps. Most are planted elsewhere too, where a script or the explorer must set up the race that
 * exposes them to a client. The audit finds them in a short random run.
 */
import { PeerLink } from '../../../src/links/peer-link.ts';
import { ReceiptTable } from '../../../src/replication/atomic/receipts/receipt-table.ts';
import { LocalRecords } from '../../../src/replication/replica/local-records.ts';
import { COLLECT_PROMISE } from '../../../src/replication/tombstones/rpcs.ts';
import { GroupCommitter } from '../../../src/storage/commit/group-committer.ts';
import { receiptsStart } from '../../../src/version/record.ts';
import type { PeerRpc } from '../../../src/wire/peer-rpc.ts';
import type { GivenOptions } from '../options.ts';
import { PLAIN_STRING_BYTES_MAX } from '../pages/page-watch.ts';
import { ATOMIC_BUGS } from './atomic-bugs.ts';
import { DURABILITY_BUGS } from './durability-bugs.ts';
import { EPOCH_CUTOVER_BUGS } from './epoch-cutover-bugs.ts';
import type { Finder } from './finders.ts';
import { FORGETTING_BUGS } from './forgetting-bugs.ts';
import { LOG_ENGINE_BUGS } from './log-engine-bugs.ts';
import { PAGE_BUGS } from './page-bugs.ts';
import { type PlantedBug, patch } from './planted-bug.ts';
import { QUORUM_BUGS } from './quorum-bugs.ts';
import { dense } from './state-bugs.ts';
import { COMMIT_BUGS } from './transaction-commit-bugs.ts';
import { VERSION_BUGS } from './version-bugs.ts';

const ELSEWHERE = [
  ATOMIC_BUGS,
  COMMIT_BUGS,
  DURABILITY_BUGS,
  EPOCH_CUTOVER_BUGS,
  FORGETTING_BUGS,
  LOG_ENGINE_BUGS,
  PAGE_BUGS,
  QUORUM_BUGS,
  VERSION_BUGS,
].flat();

function audited(given: GivenOptions): Finder {
  return dense({
    auditsSteps: true,
    renewals: true,
    expiringKeys: 2,
    abandonsPromises: true,
    virtualSeconds: 6,
    ...given,
  });
}

const CRASHES = audited({
  faults: ['crash', 'cut'],
  pagedStrings: true,
  limits: { plainStringBytesMax: PLAIN_STRING_BYTES_MAX, pageBytes: 16 },
});
const LOST_DISKS = audited({ faults: ['lost-disk'] });
const MOVES = audited({ faults: ['slow-link'], nodes: 4, changeEveryMs: 1000 });
const CROSSINGS = audited({ faults: [], nodes: 4, changeEveryMs: 1000, crossesCutovers: true });
const BUSY_MOVES = audited({
  faults: ['slow-link', 'one-way'],
  nodes: 4,
  changeEveryMs: 1000,
  hotKeys: 8,
  thinkMs: 10,
});
const CONTENDED = audited({
  faults: ['reset', 'slow-link'],
  hotKeys: 1,
  growingKeys: 1,
  clients: 9,
  thinkMs: 4,
  delayMs: [0.1, 60],
});
const TRANSACTIONS = audited({ faults: [], transactions: true, virtualSeconds: 2 });

function again(name: string, violation: RegExp, run: Finder): PlantedBug {
  return { name: `steps: ${name}`, violation, run, plant: ELSEWHERE.find((bug) => bug.name === name)!.plant };
}

export const STEP_BUGS: readonly PlantedBug[] = [
  again('reads are answered from queued records', /^audit: logged:/, CRASHES),
  again('replicas forget which versions a write-back had brought', /^audit: denial/, CONTENDED),
  again('a previous owner accepts a write after it knows of the cutover', /^audit: fence/, BUSY_MOVES),
  again('promises to atomic operations do not outlive a restart', /^audit: acceptor/, CRASHES),
  again('an atomic operation uses an uncommitted base', /^audit: proposer/, CRASHES),
  again('the fast path builds on a record that may have expired', /^audit: fast path/, CRASHES),
  again('a node issues one version for several keys', /^audit: one value/, CONTENDED),
  again(
    'a transaction writes its record after its intents',
    /^audit: transaction record: .* gets an intent before/,
    TRANSACTIONS,
  ),
  again('a new owner catches up from previous owners that do not know of the cutover', /^audit: rpc/, MOVES),
  again('a recovering replica votes after one report', /^audit: sources/, LOST_DISKS),
  again('a recovered replica votes on its promised keys', /^audit: copy/, MOVES),
  again('expiry is judged by the clock of each reader', /^audit: absence/, CRASHES),
  again('the log engine acknowledges what is not on the disk yet', /^audit: crash image/, CRASHES),
  again('pages: a lagging replica stores a root before its pages', /^pages/, CRASHES),
  again('a write that crosses a cutover gets a new version', /^audit: resend/, CROSSINGS),
  {
    name: 'steps: a record without receipts has no horizons',
    run: CRASHES,
    violation: /^audit: retry/,
    plant() {
      const { of } = ReceiptTable;
      return patch(ReceiptTable, {
        of: (record, version, watermark) =>
          version.time > 0 && receiptsStart(record.bytes, record.start) < 0
            ? new ReceiptTable({ retryHorizon: 0, firstHorizon: 0, entries: [] })
            : of(record, version, watermark),
      });
    },
  },
  {
    name: 'steps: a non-voting replica acknowledges a write',
    run: LOST_DISKS,
    violation: /^audit: voter/,
    plant: () => patch(LocalRecords.prototype, { canVote: () => true }),
  },
  {
    name: 'steps: a round of tombstone GC asks only one other replica',
    run: CRASHES,
    violation: /^audit: collection/,
    plant() {
      const { call } = PeerLink.prototype;
      const replies = new Map<string, Promise<unknown>>();
      return patch(PeerLink.prototype, {
        call<Q, R>(rpc: PeerRpc<Q, R>, request: Q, timeoutMs: number) {
          const send = () => (call<Q, R>).call(this, rpc, request, timeoutMs);
          if (rpc.type !== COLLECT_PROMISE.type) return send();
          return replies.getOrInsertComputed(JSON.stringify(request), send) as Promise<R>;
        },
      });
    },
  },
  {
    name: 'steps: metadata is fsynced only as the fsync mode says',
    run: CRASHES,
    violation: /^audit: fsync/,
    plant: () =>
      patch(GroupCommitter.prototype, {
        putDurable(key, value, done) {
          this.put(key, value);
          void this.whenCommitted().then((ok) => done(ok ? undefined : new Error('the write has failed')));
        },
      }),
  },
];
