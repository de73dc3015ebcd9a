/**
 * The messages that FORMAT.md shows, made with the writers that the programs use. The document has one block for each,
 * under the same title; its first word is the type's name.
 */

import { pageName } from '../../src/collections/tree/refs.ts';
import {
  BACKUP_KEYS,
  BACKUP_NOTE,
  BACKUP_POLL,
  BACKUP_READ,
  BACKUP_SLOTS,
} from '../../src/features/backup/notes/rpcs.ts';
import {
  BACKUP_HOLD,
  BACKUP_KEEP,
  BACKUP_RELEASE,
  BACKUP_RESUME,
} from '../../src/features/backup/views/rpcs.ts';
import { EVICT_KEYS } from '../../src/features/eviction/cache/early-expiry.ts';
import { KEY_AGES } from '../../src/features/eviction/cache/recency.ts';
import { FLUSH_FENCE, FLUSH_HOLD, FLUSH_KEYS } from '../../src/features/eviction/flush/rpcs.ts';
import { REPLICA_LIST } from '../../src/features/listing/ranges/by-key/rpc.ts';
import { RunWriter } from '../../src/features/listing/ranges/by-key/run.ts';
import { SURVEY_SPACE, VALUE_SIZES } from '../../src/features/listing/space/rpc.ts';
import { LOAD_TABLE, LOAD_WAITS } from '../../src/features/load/rpcs.ts';
import { SERVE_WAITERS, WAITED_KEYS } from '../../src/features/notify/blocking/rpcs.ts';
import { WATCH_POLL, WATCH_TARGETS } from '../../src/features/notify/changes/rpcs.ts';
import { MONITOR_INTEREST, MONITOR_LINES } from '../../src/features/notify/command-feed/rpcs.ts';
import { AWAIT_LAPSE, CONFIRM_LAPSES, LAPSES } from '../../src/features/notify/events/rpcs.ts';
import { INTEREST, MISSED, PUBLISH } from '../../src/features/notify/pubsub/rpcs.ts';
import { CLIENT_END, CLIENT_KILL, CLIENT_LIST } from '../../src/gateway/redis/clients/cluster-clients.ts';
import {
  CONFIG_ACCEPT,
  CONFIG_PREPARE,
  CONFIG_PULL,
  CONFIG_PUSH,
  JOIN,
  LEVEL_PREPARE,
  MOVE_PROGRESS,
} from '../../src/membership/rpcs.ts';
import { GOSSIP, PROBE, PROBE_REQUEST, PUSH_PULL } from '../../src/membership/swim/swim-rpcs.ts';
import { STOPPING } from '../../src/node/background/outage-events.ts';
import { systemCrypto } from '../../src/os/system-crypto.ts';
import {
  packGroups,
  packKeyedRecords,
  packKeys,
  packLeaves,
  packRecords,
  packSlots,
  packVersions,
} from '../../src/replication/anti-entropy/packed.ts';
import {
  RECORDS,
  RECORDS_PUSH,
  TREE_DIGEST,
  TREE_KEYS,
  TREE_LEAVES,
} from '../../src/replication/anti-entropy/rpcs.ts';
import { GROUP_INQUIRE } from '../../src/replication/groups/rpcs.ts';
import { HINT, HINTS_OFFER } from '../../src/replication/hints/rpcs.ts';
import { LAGGING } from '../../src/replication/lag-detection.ts';
import { PAGES_FETCH, PAGES_PIN } from '../../src/replication/pages/rpcs.ts';
import { REMEMBER } from '../../src/replication/recovery/log-history.ts';
import { BARRIER } from '../../src/replication/recovery/recovery-reports.ts';
import { REPLICA_SCAN } from '../../src/replication/replica/scan-rpc.ts';
import {
  COLLECT,
  COLLECT_EXCLUDE,
  COLLECT_PROMISE,
  EXPIRE_SLOTS,
} from '../../src/replication/tombstones/rpcs.ts';
import { TREE_LEASE } from '../../src/replication/transfers/tree-leases.ts';
import type { Slot } from '../../src/ring/slot.ts';
import { ADVANCE_CLOCK } from '../../src/service/cluster/clock-advance.ts';
import { EVENT_HISTORY } from '../../src/service/cluster/cluster-events.ts';
import { COUNT_KEYS } from '../../src/service/cluster/key-counts.ts';
import { CHANGES } from '../../src/service/execution/forwarded-batch.ts';
import { SCAN_HANDLE } from '../../src/service/execution/scan-handles.ts';
import { PAGES_PREFETCH } from '../../src/service/reads/prefetch.ts';
import { SENTINEL_STATE } from '../../src/service/routing/common-master.ts';
import { MAP_READER } from '../../src/service/routing/map-readers.ts';
import { SCRIPTS } from '../../src/service/scripts/shared-scripts.ts';
import { RELOAD } from '../../src/service/system/record-sync.ts';
import { SlotTrees } from '../../src/storage/trees/slot-trees.ts';
import { CONTEND } from '../../src/transactions/contention/rpcs.ts';
import { FORWARD, INQUIRE, OFFER, OPEN_SESSION } from '../../src/transactions/forwarding/rpcs.ts';
import { encodeRecord } from '../../src/version/record.ts';
import { RecordRef } from '../../src/version/record-ref.ts';
import { NO_VERSION, packTime } from '../../src/version/version.ts';
import { writeBody } from '../../src/wire/body.ts';
import {
  writeAbsent,
  writeDelete,
  writeDone,
  writeGet,
  writeSet,
  writeValue,
} from '../../src/wire/client-messages.ts';
import {
  beginCompared,
  markSame,
  VersionList,
  writeReplicaCompare,
} from '../../src/wire/comparison-messages.ts';
import { writeError } from '../../src/wire/error-message.ts';
import * as group from '../../src/wire/group-messages.ts';
import { AnswerWriter, NOT_IN_MEMORY, writeReplicaLookup } from '../../src/wire/lookup-messages.ts';
import * as type from '../../src/wire/message-type.ts';
import type { Outbox } from '../../src/wire/outbox.ts';
import { writeReplicaPages } from '../../src/wire/page-messages.ts';
import { type Prover, transcriptBytes } from '../../src/wire/peer-login-messages.ts';
import { writeMessage } from '../../src/wire/pubsub-messages.ts';
import {
  writeApplied,
  writePing,
  writePromiseRelease,
  writeReadRecord,
  writeReadSame,
  writeReadVersion,
  writeReplicaApply,
  writeReplicaPromise,
  writeReplicaRead,
  writeStale,
  writeUnsure,
} from '../../src/wire/replica-messages.ts';
import { stateBody } from '../../src/wire/watch-event.ts';
import { VIRTUAL_START_MS } from '../support/virtual-clock.ts';

const text = (value: string) => new TextEncoder().encode(value);

export const KEY = text('user:7');
/** The halves of the key's xxhash64. */
export const HASH_HI = 0x2679338e;
export const HASH_LO = 0x453be04f;

const ID = 7;
const NODE = 0x1a2b3c4e;
/** The first version of 2026-01-01, and the clock of a node a moment later. */
const TIME = packTime(VIRTUAL_START_MS, 1);
const CLOCK = packTime(VIRTUAL_START_MS + 5);
const EPOCH = 3;
const PREFIX = { clock: CLOCK, epoch: EPOCH, hashHi: HASH_HI, hashLo: HASH_LO };
const VERSION = { time: TIME, node: NODE };
/** Of an atomic operation. */
const ATOMIC_BALLOT = { time: CLOCK + 1, node: NODE };
/** What a client calls an operation by, with its checksum. */
const HORIZON = 884736000000000;
const DIGEST = Uint8Array.of(0, 17, 34, 51, 68, 85, 102, 119);
const EXPIRY_MS = VIRTUAL_START_MS + 60_000;
const RECORD = encodeRecord(
  { time: TIME, node: NODE, tombstone: false, expiryMs: 0, value: text('Ada') },
  HASH_LO,
);
const EXPIRING = encodeRecord(
  { time: TIME, node: NODE, tombstone: false, expiryMs: EXPIRY_MS, value: text('Ada') },
  HASH_LO,
);

const N1 = { name: 'n1', identity: '5f1c', address: '10.0.0.1:7400', weight: 1, zone: 'a' };
const N2 = { name: 'n2', identity: '93ab', address: '10.0.0.2:7400', weight: 1, zone: 'b' };
const QUORUMS = { replicas: 3, readQuorum: 0, writeQuorum: 0 };
const CONFIG = { clusterId: 'c0ffee', epoch: EPOCH, ...QUORUMS, members: [N1, N2] };

/** The same while n2 gets its share: one part of the slots has moved already. */
const SINCE = [...new Array<number>(1).fill(5), ...new Array<number>(15).fill(1)];
const NEWCOMER = { ...N2, weight: 0, number: 2, goal: { weight: 1, zone: 'b' } };
const SHARES = [N1, N2].map(({ name, weight, zone }) => ({ name, weight, zone }));
const MOVING = {
  ...CONFIG,
  epoch: 5,
  members: [{ ...N1, number: 1 }, NEWCOMER],
  numbers: 2,
  since: SINCE,
  move: { to: { replicas: 3, shares: SHARES }, moved: 1, settling: 1 },
};
const BALLOT = { round: 4, by: 'n1' };

const HELLO_CLIENT = { protocol: 1, role: 'client', software: 'quoral/0.1.0' };
const HELLO_PEER = {
  protocol: 1,
  role: 'peer',
  software: 'quoral/0.1.0',
  name: 'n2',
  identity: '93ab',
  clusterId: 'c0ffee',
  epoch: EPOCH,
  address: '10.0.0.2:7400',
  features: ['compare', 'replaced'],
  to: 'n1',
};
const WELCOME = {
  protocol: 1,
  software: 'quoral/0.1.0',
  node: 'n1',
  identity: '5f1c',
  clusterId: 'c0ffee',
  epoch: EPOCH,
  features: ['compare', 'replaced'],
  limits: { keyBytesMax: 8192, valueBytesMax: 16711680, frameBytesMax: 16777216 },
};
const DIALLER = {
  name: 'n2',
  identity: '93ab',
  nonce: new Uint8Array(32).fill(0x11),
  to: 'n1',
  purpose: type.HELLO,
};
const ACCEPTOR = { name: 'n1', identity: '5f1c', nonce: new Uint8Array(32).fill(0x22) };
const LOGIN = { dialler: DIALLER, acceptor: ACCEPTOR, channelBinding: undefined };
const proofsOf = (prover: Prover) => ({
  proofs: [systemCrypto.hmac(text('0123456789abcdef0123456789abcdef'), transcriptBytes(prover, LOGIN))],
});
const SCAN = { prefix: text('user:'), limit: 2, values: true };
const SCAN_RESULT = {
  cursor: Uint8Array.of(0x02, 0x68),
  entries: [
    [KEY, 0, text('Ada')],
    [text('user:8'), EXPIRY_MS, text('Bob')],
  ],
};
const RING_RESULT = { ...CONFIG, live: ['n1', 'n2'], self: 'n1' };
const OWNERS_RESULT = {
  slot: 615,
  hash: '2679338e453be04f',
  owners: [
    { name: 'n2', address: '10.0.0.2:7400', live: true },
    { name: 'n1', address: '10.0.0.1:7400', live: true },
  ],
};
const REPAIR_RESULT = {
  slots: 1,
  peers: ['n2'],
  missing: ['n3'],
  slotsDiffering: 1,
  slotsFailed: 0,
  keysFetched: 2,
  keysSent: 0,
  bytesMoved: 1460,
  tookMs: 12,
  problems: [],
};
const IS_ALIVE = { name: 'n1', identity: '5f1c', incarnation: 4, state: 'alive' };
const IS_SUSPECT = { name: 'n2', identity: '93ab', incarnation: 9, state: 'suspect', by: ['n1', 'n3'] };
const IS_FAULTY = { name: 'n3', identity: 'a7d0', incarnation: 2, state: 'faulty' };
/** Slot and key. */
const POSITION = Uint8Array.of(0x02, 0x67, ...KEY);
const SLOT = 0x267 as Slot;
const SLOTS = packSlots([SLOT]);
const NONE = new Uint8Array(0);
const ROOT = Uint8Array.from(Buffer.from('6c1a8a0c35ff41d6', 'hex'));

/** Hash trees of a replica that has the one record of the examples. */
const TREES = new SlotTrees();
TREES.declareBuilt(SLOT);
TREES.replace({ hashHi: HASH_HI, hashLo: HASH_LO, database: 0, id: () => '' }, RECORD, -1, RECORD, 0);
const RANGE = {
  from: Uint8Array.of(0x02, 0x68),
  prefix: text('user:'),
  limit: 100,
  bytesMax: 1048576,
  values: true,
  epoch: EPOCH,
};

/** A message with a MessagePack body. */
function map(name: number, value: unknown, id = ID): (outbox: Outbox) => void {
  return (outbox) => writeBody(outbox, name, id, value);
}

export const EXAMPLES: Readonly<Record<string, (outbox: Outbox) => void>> = {
  'HELLO (client)': map(type.HELLO, HELLO_CLIENT, 0),
  'HELLO (peer)': map(type.HELLO, HELLO_PEER, 0),
  PEER_CHALLENGE: map(type.PEER_CHALLENGE, DIALLER, 1),
  'RESULT (to PEER_CHALLENGE)': map(type.RESULT, ACCEPTOR, 1),
  PEER_PROOF: map(type.PEER_PROOF, proofsOf('dialler'), 1),
  'RESULT (to PEER_PROOF)': map(type.RESULT, proofsOf('acceptor'), 1),
  WELCOME: map(type.WELCOME, WELCOME, 0),
  ERROR: (outbox) => writeError(outbox, ID, 'QUORUM_TIMEOUT', '1 of 2 replicas answered in 2000 ms', false),
  'PING (client)': (outbox) => void outbox.begin(type.PING, 0, 0, 0, 0),
  'PING (peer)': (outbox) => writePing(outbox, 0, CLOCK, EPOCH, VIRTUAL_START_MS + 5, false),
  'PONG (client)': (outbox) => void outbox.begin(type.PONG, 0, 0, 0, 0),
  'PONG (peer)': (outbox) =>
    writePing(outbox, 0, CLOCK, EPOCH, VIRTUAL_START_MS + 5, true, type.FLAG_NOT_SERVING),
  GET: (outbox) => writeGet(outbox, ID, KEY, 0, 2000, false),
  'GET (whether there is one)': (outbox) => writeGet(outbox, ID, KEY, 1, 0, true),
  SET: (outbox) =>
    writeSet(outbox, ID, KEY, text('Ada'), { w: 0, budgetMs: 2000, expiry: 60_000, absolute: false }),
  'SET (until a moment)': (outbox) =>
    writeSet(outbox, ID, KEY, text('Ada'), { w: 3, budgetMs: 0, expiry: EXPIRY_MS, absolute: true }),
  DELETE: (outbox) => writeDelete(outbox, ID, KEY, 0, 2000),
  SCAN: map(type.SCAN, SCAN),
  'RESULT (to SCAN)': map(type.RESULT, SCAN_RESULT),
  LIST: map(type.LIST, { prefix: text('user:'), limit: 2, returns: 'keys' }),
  WATCH: map(type.WATCH, { prefix: text('user:'), credit: 65536 }),
  'EVENT (a reset)': map(type.EVENT, { kind: 'reset' }),
  'EVENT (a state)': map(
    type.EVENT,
    stateBody({ key: KEY, value: text('Ada'), expiryMs: 0, version: { time: TIME, node: NODE } }, true),
  ),
  EVAL: map(type.EVAL, { source: text('return'), keys: [], args: [] }),
  POST: map(type.POST, { channel: text('news'), payload: text('Ada') }),
  SUBSCRIBE: map(type.SUBSCRIBE, { patterns: [text('n*')] }),
  MESSAGE: (outbox) => writeMessage(outbox, ID, { channel: text('news'), pattern: 1, payload: text('Ada') }),
  WAITING: (outbox) => void outbox.begin(type.WAITING, 0, 0, 0, 0),
  UNWATCH: (outbox) => void outbox.begin(type.UNWATCH, 0, ID, 0, 0),
  STATUS: map(type.STATUS, {}),
  'RESULT (to STATUS)': map(type.RESULT, { name: 'n1', address: '10.0.0.1:7400' }),
  RING: map(type.RING, {}),
  'RESULT (to RING)': map(type.RESULT, RING_RESULT),
  OWNERS: (outbox) => writeBody(outbox, type.OWNERS, ID, {}, KEY),
  'RESULT (to OWNERS)': map(type.RESULT, OWNERS_RESULT),
  REPAIR: map(type.REPAIR, { slot: 615 }),
  'RESULT (to REPAIR)': map(type.RESULT, REPAIR_RESULT),
  RESTORE: map(type.RESTORE, { step: 'progress', run: '5e1f', blocks: 41 }),
  ADVANCE_CLOCK: map(ADVANCE_CLOCK.type, { time: 4096 }),
  FLUSH_HOLD: map(FLUSH_HOLD.type, { epoch: 3, id: '7', database: 1 }),
  FLUSH_FENCE: map(FLUSH_FENCE.type, { step: 'end', id: '7', relays: true }),
  KEY_AGES: map(KEY_AGES.type, { hashes: Buffer.alloc(8, 1) }),
  EVICT_KEYS: map(EVICT_KEYS.type, { epoch: 3, keys: [[Buffer.of(1), 4096, 2]] }),
  FLUSH_KEYS: map(FLUSH_KEYS.type, { epoch: 3, time: 4096, keys: [Buffer.of(1)] }),
  LOAD_TABLE: map(LOAD_TABLE.type, { by: 'key', windowMs: 1000 }),
  LOAD_WAITS: map(LOAD_WAITS.type, { keys: [] }),
  EVENT_HISTORY: map(EVENT_HISTORY.type, {}),
  STOPPING: map(STOPPING.type, { cause: 'x' }),
  CONTEND: map(CONTEND.type, { step: 'release', id: '9' }),
  FORWARD: map(FORWARD.type, { call: '7', program: Buffer.of(1), keys: [], watched: [], timeoutMs: 50 }),
  OFFER: map(OFFER.type, { call: '7', id: Buffer.alloc(20), round: 1, result: Buffer.of(1) }),
  OPEN_SESSION: map(OPEN_SESSION.type, {}),
  INQUIRE: map(INQUIRE.type, { sender: 'b', target: 'a', session: '7', number: 1 }),
  LAPSES: map(LAPSES.type, { reports: [[Buffer.from('k'), 5, 9, 1, ['a'], 2]] }),
  AWAIT_LAPSE: map(AWAIT_LAPSE.type, { report: [Buffer.from('k'), 5, 9, 1, ['a'], 2] }),
  CONFIRM_LAPSES: map(CONFIRM_LAPSES.type, { reports: [[Buffer.from('k'), 5, 9, 1, ['a'], 2]] }),
  SCAN_HANDLE: map(SCAN_HANDLE.type, { handle: 5 }),
  RELOAD: map(RELOAD.type, { record: 'settings' }),
  WATCH_TARGETS: map(WATCH_TARGETS.type, {
    subscription: 1,
    isFirst: true,
    edits: [[Buffer.from('k:'), true, true]],
  }),
  WATCH_POLL: map(WATCH_POLL.type, { subscription: 1 }),
  WAITED_KEYS: map(WAITED_KEYS.type, { keys: [[5, 2]] }),
  SERVE_WAITERS: map(SERVE_WAITERS.type, { tags: [5] }),
  SCRIPTS: map(SCRIPTS.type, { step: 'flush' }),
  SENTINEL_STATE: map(SENTINEL_STATE.type, { rank: 5 }),
  MAP_READER: map(MAP_READER.type, { reader: 'h', mapId: 5 }),
  CLIENT_LIST: map(CLIENT_LIST.type, { after: 0 }),
  CLIENT_END: map(CLIENT_END.type, { step: 'kill', id: 9 }),
  CLIENT_KILL: map(CLIENT_KILL.type, { user: 'app' }),
  MISSED: map(MISSED.type, { isReconnect: true }),
  LAGGING: map(LAGGING.type, { disks: ['a'] }),
  MONITOR_INTEREST: map(MONITOR_INTEREST.type, { wanted: true }),
  MONITOR_LINES: map(MONITOR_LINES.type, MONITOR_LINES.request.write({ lines: '1.0 [0 c:1] "PING"' })),
  INTEREST: map(
    INTEREST.type,
    INTEREST.request.write({ topics: [{ kind: 'channel', name: 'news', count: 2 }] }),
  ),
  PUBLISH: map(
    PUBLISH.type,
    PUBLISH.request.write({ messages: [{ kind: 'channel', channel: 'news', payload: text('hi') }] }),
  ),
  TOP: map(type.TOP, { by: 'key' }),
  EVENTS: map(type.EVENTS, { limit: 5 }),
  SPACE: map(type.SPACE, { db: 1, limit: 5 }),
  LOG_LEVEL: map(type.LOG_LEVEL, { level: 'debug' }),
  'RESULT (to LOG_LEVEL)': map(type.RESULT, { level: 'debug' }),
  CHANGE_CLUSTER: map(type.CHANGE_CLUSTER, { change: 'leave', name: 'n2' }),
  'RESULT (to CHANGE_CLUSTER)': map(type.RESULT, { epoch: 6 }),
  'CHANGE (an increment)': (outbox) => writeBody(outbox, type.CHANGE, ID, { op: 'increment', by: '5' }, KEY),
  'RESULT (to CHANGE, an increment)': map(type.RESULT, { value: '12', version: [TIME, NODE] }),
  'CHANGE (compare and set)': (outbox) =>
    writeBody(outbox, type.CHANGE, ID, { op: 'set', value: text('Ada'), if: [TIME, NODE] }, KEY),
  'RESULT (to CHANGE, a set)': map(type.RESULT, { done: true, version: [TIME, NODE] }),
  TRANSACT: map(type.TRANSACT, {
    conditions: [{ key: text('a'), if: 'absent' }],
    operations: [{ key: text('n'), op: 'increment' }],
  }),
  COMMAND: map(type.COMMAND, { command: 'sinter', args: [text('a'), text('b')] }),
  BLOCK: map(type.BLOCK, { command: 'blpop', args: [text('a'), text('0')] }),
  UNBLOCK: (outbox) => void outbox.begin(type.UNBLOCK, 0, ID, 0, 0),
  'RESULT (to COMMAND)': map(type.RESULT, { reply: text('~0\r\n') }),
  'RESULT (to TRANSACT)': map(type.RESULT, { results: [{ value: '12' }] }),
  VALUE: (outbox) => writeValue(outbox, ID, RECORD, 0, RECORD.length, false),
  'VALUE (with an expiry)': (outbox) => writeValue(outbox, ID, EXPIRING, 0, EXPIRING.length, false),
  'VALUE (without the value)': (outbox) => writeValue(outbox, ID, RECORD, 0, RECORD.length, true),
  ABSENT: (outbox) => writeAbsent(outbox, ID),
  DONE: (outbox) => writeDone(outbox, ID, TIME, NODE, type.FLAG_EXISTED),
  JOIN: map(JOIN.type, { member: N2 }),
  'RESULT (to JOIN)': map(type.RESULT, { config: CONFIG }),
  FORM: map(type.FORM, { member: { name: 'n1', identity: '5f1c' } }),
  'RESULT (to FORM)': map(type.RESULT, {
    founder: { member: N2, count: 3, replicas: 3, readQuorum: 0, writeQuorum: 0, featureLevel: 3 },
    proposal: 'c0ffee',
  }),
  CONFIG_PUSH: map(CONFIG_PUSH.type, { config: CONFIG }),
  'RESULT (to CONFIG_PUSH)': map(type.RESULT, { epoch: EPOCH }),
  CONFIG_PULL: map(CONFIG_PULL.type, {}),
  'RESULT (to CONFIG_PULL, while data moves)': map(type.RESULT, { config: MOVING }),
  CONFIG_PREPARE: map(CONFIG_PREPARE.type, { base: CONFIG, ballot: BALLOT }),
  'RESULT (to CONFIG_PREPARE, promised)': map(type.RESULT, { agreed: true }),
  'RESULT (to CONFIG_PREPARE, refused)': map(type.RESULT, {
    agreed: false,
    promised: { round: 7, by: 'n2' },
  }),
  CONFIG_ACCEPT: map(CONFIG_ACCEPT.type, { base: CONFIG, ballot: BALLOT, config: { ...CONFIG, epoch: 4 } }),
  MOVE_PROGRESS: map(MOVE_PROGRESS.type, {}),
  'RESULT (to MOVE_PROGRESS)': map(type.RESULT, {
    ...{ epoch: 5, copied: 65535, voted: 65534 },
    ...{ records: 41_700, voteless: 0, isEmpty: false },
  }),
  LEVEL_PREPARE: map(LEVEL_PREPARE.type, { level: 2 }),
  'RESULT (to LEVEL_PREPARE)': map(type.RESULT, { identity: '93ab' }),
  PROBE: map(PROBE.type, { incarnation: 4, claims: [IS_SUSPECT] }),
  'RESULT (to PROBE)': map(type.RESULT, { incarnation: 10, claims: [] }),
  PROBE_REQUEST: map(PROBE_REQUEST.type, { target: 'n2', timeoutMs: 400, claims: [] }),
  'RESULT (to PROBE_REQUEST, answered)': map(type.RESULT, { isAnswered: true, incarnation: 10 }),
  'RESULT (to PROBE_REQUEST, not answered)': map(type.RESULT, { isAnswered: false }),
  GOSSIP: map(GOSSIP.type, { claims: [IS_FAULTY] }),
  'RESULT (to GOSSIP)': map(type.RESULT, {}),
  PUSH_PULL: map(PUSH_PULL.type, { claims: [IS_ALIVE, IS_FAULTY] }),
  BARRIER: map(BARRIER.type, { epoch: EPOCH, slots: [615], calls: true }),
  'RESULT (to BARRIER)': map(type.RESULT, {
    slots: [615],
    weak: [],
    collected: [TIME],
    promising: [615],
    promisingBefore: [615],
    promises: [[615, KEY, TIME, NODE]],
  }),
  COLLECT_PROMISE: map(COLLECT_PROMISE.type, { epoch: EPOCH, slots: [615], horizon: HORIZON }),
  'RESULT (to COLLECT_PROMISE)': map(type.RESULT, { digests: [DIGEST, null] }),
  COLLECT: map(COLLECT.type, { epoch: EPOCH, slots: [615], horizon: HORIZON, digests: [DIGEST] }),
  'RESULT (to COLLECT)': map(type.RESULT, { count: 1 }),
  COLLECT_EXCLUDE: map(COLLECT_EXCLUDE.type, {
    epoch: EPOCH,
    slots: [615],
    horizon: HORIZON,
    digests: [DIGEST],
  }),
  'RESULT (to COLLECT_EXCLUDE)': map(type.RESULT, { slots: [615] }),
  BACKUP: map(type.BACKUP, { op: 'page', backup: 'c4e1', cursor: Uint8Array.of(2, 0x67) }),
  PARTS: (outbox) => writeBody(outbox, type.PARTS, ID, { step: 'open' }, KEY),
  TREE_LEASE: map(TREE_LEASE.type, { step: 'release', lease: 'c4e1' }),
  BACKUP_HOLD: map(BACKUP_HOLD.type, { backup: 'c4e1', epoch: EPOCH }),
  BACKUP_RESUME: map(BACKUP_RESUME.type, { backup: 'c4e1' }),
  BACKUP_KEEP: map(BACKUP_KEEP.type, { backup: 'c4e1' }),
  BACKUP_RELEASE: map(BACKUP_RELEASE.type, { backup: 'c4e1' }),
  BACKUP_POLL: map(BACKUP_POLL.type, { follower: 'f1', since: 'm1', epoch: EPOCH }),
  BACKUP_SLOTS: map(BACKUP_SLOTS.type, { backup: 'c4e1' }),
  BACKUP_KEYS: map(BACKUP_KEYS.type, { backup: 'c4e1', noted: [1], whole: [2] }),
  BACKUP_READ: map(BACKUP_READ.type, { backup: 'c4e1', keys: [KEY], values: true }),
  BACKUP_NOTE: map(BACKUP_NOTE.type, { backup: 'c4e1', keys: [KEY] }),
  EXPIRE_SLOTS: map(EXPIRE_SLOTS.type, { epoch: EPOCH, slots: [615], untilMs: [1_793_836_800_000] }),
  'RESULT (to EXPIRE_SLOTS)': map(type.RESULT, { count: 1 }),
  SURVEY_SPACE: map(SURVEY_SPACE.type, {
    slots: [1, 2],
    databases: [0],
    prefix: Uint8Array.of(0x61),
    delimiters: Uint8Array.of(0x3a),
  }),
  'RESULT (to SURVEY_SPACE)': map(type.RESULT, {
    skipped: [2],
    rows: [[Uint8Array.of(0, 0x3a), [1, 30, 1, 30, 0]]],
    rest: [0, 0, 0, 0, 0],
    largest: [{ key: Uint8Array.of(0x61, 0x3a), type: 'string', bytes: 30, expiryMs: 0 }],
    gaps: [],
    measuredKeys: 1,
    plan: '',
    mayMissLarge: false,
  }),
  VALUE_SIZES: map(VALUE_SIZES.type, { keys: [Uint8Array.of(0x61), Uint8Array.of(0x62)] }),
  'RESULT (to VALUE_SIZES)': map(type.RESULT, { skipped: [], sizes: [9, null] }),
  COUNT_KEYS: map(COUNT_KEYS.type, { epoch: EPOCH }),
  'RESULT (to COUNT_KEYS)': map(type.RESULT, {
    counts: Uint8Array.of(0, 0, 0, 2, 0, 0, 0, 1, 255, 255, 255, 255, 255, 255, 255, 255),
  }),
  CHANGES: map(CHANGES.type, {
    key: text('n'),
    changes: [{ op: 'increment' }, { op: 'append', value: Uint8Array.of(33) }],
    request: [9, 1, 1, TIME, false],
  }),
  'RESULT (to CHANGES)': map(type.RESULT, {
    version: [TIME, NODE],
    answers: [
      { value: '12', version: [TIME, NODE] },
      { length: 3, version: [TIME, NODE] },
    ],
  }),
  'RESULT (to CHANGES, refused)': map(type.RESULT, { refused: true, clock: [TIME, TIME] }),
  REMEMBER: map(REMEMBER.type, { run: '5e1f', step: 41 }),
  REPLICA_READ: (outbox) => writeReplicaRead(outbox, ID, PREFIX, KEY, KEY.length, TIME, NODE, false),
  REPLICA_APPLY: (outbox) =>
    writeReplicaApply(outbox, ID, PREFIX, KEY, KEY.length, new RecordRef().setWhole(RECORD), false),
  'REPLICA_APPLY (a repair, with an expiry)': (outbox) =>
    writeReplicaApply(outbox, ID, PREFIX, KEY, KEY.length, new RecordRef().setWhole(EXPIRING), true),
  'REPLICA_APPLY (the third owner is down)': (outbox) =>
    writeReplicaApply(outbox, ID, PREFIX, KEY, KEY.length, new RecordRef().setWhole(RECORD), false, 0b100),
  REPLICA_PROMISE: (outbox) =>
    writeReplicaPromise(outbox, ID, PREFIX, KEY, KEY.length, NO_VERSION, ATOMIC_BALLOT, undefined),
  'REPLICA_PROMISE (with the newest record)': (outbox) =>
    writeReplicaPromise(
      outbox,
      ID,
      PREFIX,
      KEY,
      KEY.length,
      VERSION,
      ATOMIC_BALLOT,
      new RecordRef().setWhole(RECORD),
    ),
  'REPLICA_PROMISE (given up)': (outbox) =>
    writePromiseRelease(outbox, PREFIX, KEY, KEY.length, ATOMIC_BALLOT),
  REPLICA_PAGES: (outbox) => {
    const bytes = Buffer.of(0, 1, 0x61);
    writeReplicaPages(outbox, { key: () => KEY }, [{ name: pageName(0, 9, bytes, HASH_LO), bytes }]);
  },
  PAGES_FETCH: map(PAGES_FETCH.type, { key: Buffer.from('k'), refs: [[Buffer.alloc(12), 3, 0]] }),
  PAGES_PREFETCH: map(PAGES_PREFETCH.type, { key: Buffer.from('k'), operation: {} }),
  PAGES_PIN: map(PAGES_PIN.type, { key: Buffer.from('k'), root: Buffer.of(1) }),
  REPLICA_COMPARE: (outbox) => {
    const named = new VersionList();
    named.count = 1;
    named.hashHi[0] = HASH_HI;
    named.hashLo[0] = HASH_LO;
    named.time[0] = TIME;
    named.node[0] = NODE;
    writeReplicaCompare(outbox, ID, CLOCK, EPOCH, named);
  },
  REPLICA_COMPARE_KEYS: (outbox) => {
    const named = new VersionList();
    named.count = 1;
    named.hashHi[0] = HASH_HI;
    named.hashLo[0] = HASH_LO;
    named.watermark[0] = TIME;
    named.keyLengths[0] = 1;
    named.keys.set(Buffer.from('k'));
    writeReplicaCompare(outbox, ID, CLOCK, EPOCH, named);
  },
  REPLICA_LOOKUP: (outbox) => {
    const key = { bytes: Buffer.from('k'), start: 0, length: 1, hashHi: HASH_HI, hashLo: HASH_LO };
    writeReplicaLookup(outbox, ID, CLOCK, EPOCH, [{ key }], Uint8Array.of(1));
  },
  LOOKED_UP: (outbox) => {
    const answers = new AnswerWriter();
    answers.addCode(NOT_IN_MEMORY);
    answers.writeTo(outbox, ID, CLOCK);
  },
  GROUP_STAGE: (outbox) => {
    const header = {
      clock: CLOCK,
      epoch: EPOCH,
      group: TIME + 1,
      participants: group.joinNames(['n2', 'n3']),
    };
    const recordsBytes = group.STAGED_RECORD_BYTES + RECORD.length;
    const length = group.stageHeaderBytes(header) + group.STAGED_KEY_BYTES + KEY.length + recordsBytes;
    const writer = new group.StageWriter(outbox, outbox.begin(type.GROUP_STAGE, 0, ID, 0, length), header);
    writer.addKey(
      { bytes: KEY, start: 0, length: KEY.length, hashHi: HASH_HI, hashLo: HASH_LO },
      0,
      0,
      recordsBytes,
    );
    writer.addRecord(0, new RecordRef().setWhole(RECORD));
  },
  GROUP_STAGED: (outbox) => {
    const writer = new group.StagedWriter(0);
    writer.reset();
    writer.add(group.HELD | group.VOTES | group.EXISTS, TIME, NODE);
    group.writeGroupStaged(outbox, ID, CLOCK, writer.answers);
  },
  GROUP_COMMIT: (outbox) =>
    group.writeGroupCommit(outbox, ID, CLOCK, type.FLAG_RECEIPT, {
      group: TIME + 1,
      outcome: Uint8Array.of(1),
    }),
  GROUP_COMMITTED: (outbox) => group.writeGroupCommitted(outbox, ID, CLOCK, 'confirmed'),
  GROUP_INQUIRE: map(GROUP_INQUIRE.type, { coordinator: 'n1', group: 9 }),
  COMPARED: (outbox) => markSame(outbox, beginCompared(outbox, ID, CLOCK, 1), 0),
  REPLICA_LIST: map(REPLICA_LIST.type, {
    epoch: 3,
    ranges: [[Buffer.from('\0user:'), Buffer.from('\0user;')]],
    isReverse: false,
    limit: 10,
    values: true,
    tombstones: false,
  }),
  'RESULT (to REPLICA_LIST)': map(type.RESULT, listedRun()),
  REPLICA_SCAN: map(REPLICA_SCAN.type, RANGE),
  'RESULT (to REPLICA_SCAN)': map(type.RESULT, { entries: [[POSITION, RECORD]], upTo: null, voteless: [] }),
  TREE_DIGEST: map(TREE_DIGEST.type, { epoch: EPOCH, slots: SLOTS, digest: TREES.digest([SLOT]) }),
  'RESULT (to TREE_DIGEST, equal)': map(type.RESULT, { same: true }),
  'RESULT (to TREE_DIGEST, not equal)': map(type.RESULT, { roots: ROOT, unbuilt: NONE }),
  'TREE_LEAVES (the groups of slots)': map(TREE_LEAVES.type, { epoch: EPOCH, slots: SLOTS }),
  'RESULT (to TREE_LEAVES, groups)': map(type.RESULT, { groups: TREES.groups(SLOT), unbuilt: NONE }),
  'TREE_LEAVES (the leaves of groups)': map(TREE_LEAVES.type, {
    epoch: EPOCH,
    groups: packGroups([{ slot: SLOT, groups: 1 << 4 }]),
  }),
  'RESULT (to TREE_LEAVES, leaves)': map(type.RESULT, { leaves: TREES.leaves(SLOT, 4), unbuilt: NONE }),
  TREE_KEYS: map(TREE_KEYS.type, {
    epoch: EPOCH,
    leaves: packLeaves([{ slot: SLOT, leaves: Uint8Array.of(0, 0, 0, 0, 1 << 4, 0, 0, 0) }]),
  }),
  'RESULT (to TREE_KEYS)': map(type.RESULT, {
    keys: packVersions([{ engineKey: POSITION, time: TIME, node: NODE }]),
    upTo: null,
    corrupt: NONE,
  }),
  RECORDS: map(RECORDS.type, { epoch: EPOCH, keys: packKeys([POSITION]) }),
  'RESULT (to RECORDS)': map(type.RESULT, { records: packRecords([RECORD]) }),
  RECORDS_PUSH: map(RECORDS_PUSH.type, {
    epoch: EPOCH,
    records: packKeyedRecords([{ engineKey: POSITION, record: RECORD }]),
  }),
  'RESULT (to RECORDS_PUSH)': map(type.RESULT, { logged: Uint8Array.of(1) }),
  HINTS_OFFER: map(HINTS_OFFER.type, { epoch: EPOCH, count: 40_000 }),
  'RESULT (to HINTS_OFFER)': map(type.RESULT, { credit: 512 }),
  HINT: map(HINT.type, { epoch: EPOCH, clock: CLOCK, records: [[POSITION, RECORD]] }),
  'RESULT (to HINT)': map(type.RESULT, { answers: Uint8Array.of(1) }),
  READ_SAME: (outbox) => writeReadSame(outbox, ID, CLOCK),
  READ_VERSION: (outbox) => writeReadVersion(outbox, ID, CLOCK, TIME, NODE),
  READ_RECORD: (outbox) => writeReadRecord(outbox, ID, CLOCK, new RecordRef().setWhole(RECORD)),
  APPLIED: (outbox) => writeApplied(outbox, ID, CLOCK, type.FLAG_EXISTED),
  STALE: (outbox) => writeStale(outbox, ID, CLOCK, TIME, NODE),
  'STALE (barred)': (outbox) => writeStale(outbox, ID, CLOCK, TIME, NODE, type.FLAG_BARRED),
  UNSURE: (outbox) => writeUnsure(outbox, ID, CLOCK),
};

function listedRun() {
  const writer = new RunWriter(true);
  writer.add('\0user:7', 0x267, { bytes: RECORD, start: 0, length: RECORD.length });
  return writer.finish(undefined, []);
}
