/**
 * Message types and header flags. A type is one byte, and its number is never changed or reused. Client requests are
 * 0x10–0x1f and 0x30–0x3f, their replies 0x20–0x2f, and peer messages 0x40–0xbf. FORMAT.md leads to their descriptions.
 * A peer RPC has its number in its declaration (`peer-rpc.ts`).
 */
import { assert } from '../base/errors.ts';

// Connection.
export const HELLO = 0x01;
export const WELCOME = 0x02;
export const ERROR = 0x03;
export const PING = 0x04;
export const PONG = 0x05;
export const PEER_CHALLENGE = 0x06;
export const PEER_PROOF = 0x07;

// Client requests.
export const GET = 0x10;
export const SET = 0x11;
export const DELETE = 0x12;
export const SCAN = 0x13;
export const STATUS = 0x14;
export const RING = 0x15;
export const OWNERS = 0x16;
export const REPAIR = 0x17;
export const LOG_LEVEL = 0x18;
export const CHANGE_CLUSTER = 0x19;
export const CHANGE = 0x1a;
export const BACKUP = 0x1b;
export const RESTORE = 0x1c;
export const TRANSACT = 0x1d;
export const WATCH = 0x1e;
export const UNWATCH = 0x1f;
export const COMMAND = 0x30;
export const LIST = 0x31;
export const EVAL = 0x32;
/** Publishes a message. PUBLISH is the peer RPC that forwards it. */
export const POST = 0x33;
export const SUBSCRIBE = 0x34;
export const PARTS = 0x35;
export const BLOCK = 0x36;
export const UNBLOCK = 0x37;
export const SPACE = 0x38;
export const TOP = 0x39;
export const EVENTS = 0x3a;

/** Whether this is a client request that nodes do not also send to each other. */
export function isClientOnly(type: number): boolean {
  return (type >> 4 === GET >> 4 || type >> 4 === COMMAND >> 4) && type !== STATUS && type !== RING;
}

// Replies to clients. RESULT is also the reply to a peer RPC.
export const VALUE = 0x20;
export const ABSENT = 0x21;
export const DONE = 0x22;
export const RESULT = 0x23;
export const EVENT = 0x24;
export const MESSAGE = 0x25;
export const WAITING = 0x26;

// Cluster configuration, between peers. The numbers 0x43 and 0x44 are reserved.
export const FORM = 0x55;

// Replica requests and replies, between peers.
export const REPLICA_READ = 0x50;
export const REPLICA_APPLY = 0x51;
export const REPLICA_PROMISE = 0x53;
export const REPLICA_COMPARE = 0x54;
export const REPLICA_COMPARE_KEYS = 0x5f;
export const REPLICA_LOOKUP = 0x79;
export const REPLICA_PAGES = 0x4f;
export const READ_SAME = 0x58;
export const READ_VERSION = 0x59;
export const READ_RECORD = 0x5a;
export const APPLIED = 0x5b;
export const STALE = 0x5c;
export const UNSURE = 0x5d;
export const COMPARED = 0x5e;
export const LOOKED_UP = 0x7a;

// Groups, between peers.
export const GROUP_STAGE = 0x90;
export const GROUP_STAGED = 0x91;
export const GROUP_COMMIT = 0x92;
export const GROUP_COMMITTED = 0x93;

/** The protocol version in HELLO and WELCOME. */
export const PROTOCOL_VERSION = 1;

// Flags in the frame header, by type.

/** Any client request: no user chose its timeout, so it may outlast it while the node sends WAITING. */
export const FLAG_PATIENT = 0x80;
/** GET, VALUE: omit the value's bytes. */
export const FLAG_NO_VALUE = 1;
/** GET: return a collection too, instead of an error. */
export const FLAG_ANY_TYPE = 2;
/** SET: the expiry field is a Unix time in milliseconds, not a TTL. */
export const FLAG_EXPIRY_ABSOLUTE = 1;
/** SET: an upper bound on the version time precedes the value. */
export const FLAG_BOUNDED = 2;
/** DONE, APPLIED: the write replaced a live record. */
export const FLAG_EXISTED = 1;
/** APPLIED: the body ends with the version that a tombstone replaced. */
export const FLAG_REPLACED = 2;
/** REPLICA_READ: reply with the version, never with the record. */
export const FLAG_VERSION_ONLY = 1;
/** REPLICA_READ: reply even if the replica is non-voting. */
export const FLAG_WITHOUT_VOTE = 2;
/** REPLICA_READ: the first phase of a write. For a corrupt record, an upper bound on its version is enough. */
export const FLAG_FOR_WRITE = 4;
/** REPLICA_READ, with WITHOUT_VOTE: refuse if the replica may have lost data of the slot. */
export const FLAG_IF_INTACT = 8;
/** REPLICA_READ: reply with the slot's tombstone GC watermark too. */
export const FLAG_WITH_WATERMARK = 16;
/** REPLICA_APPLY: the record comes from read repair, a hint or anti-entropy, not from the coordinator's own write. */
export const FLAG_REPAIR = 1;
/**
 * REPLICA_APPLY: the owners that were not sent this write because they are down. Bit i + 1 stands for replica index i.
 * The receiver stores a hint for each.
 */
export const FLAG_MISSED = 0xfe;
/** REPLICA_PROMISE: release the promise. There is no reply. */
export const FLAG_RELEASE = 1;
/** READ_SAME, READ_VERSION, READ_RECORD: the body ends with a tombstone GC watermark. */
export const FLAG_WATERMARK = 4;
/** READ_SAME, READ_VERSION, READ_RECORD: the body ends with the time of a flush's fence, or has it before the watermark. */
export const FLAG_FENCE = 8;
/** STALE, UNSURE: an atomic operation may have skipped this write. */
export const FLAG_PASSED = 1;
/** STALE: blocked by a promise, not superseded by a record. The replica may still accept the version later. */
export const FLAG_BARRED = 2;
/** UNSURE, and a granted REPLICA_PROMISE: the replica is non-voting on the key. */
export const FLAG_NON_VOTING = 2;
/** GROUP_COMMIT: reply at once too, before the records are in the log. */
export const FLAG_RECEIPT = 1;
/** GROUP_COMMITTED: these bits are a number, that of the status. */
export const FLAG_STATUS = 7;
/** PING, PONG: the sender's storage has failed, so it is excluded from quorums. */
export const FLAG_NOT_SERVING = 1;
/** PING: no PONG is needed. */
export const FLAG_UNANSWERED = 2;
/** PING, PONG: the sender is short of disk space, or of memory, and refuses growth. */
export const FLAG_NO_DISK = 4;
export const FLAG_NO_MEMORY = 8;
/** PING, PONG: the sender takes Sentinel clients, and reaches a majority of the members, or a quorum of every slot. */
export const FLAG_MAJORITY_REACH = 16;
export const FLAG_FULL_REACH = 32;
/** PING and PONG: the sender knows the cluster time, and its wall clock agrees with it, or does not. */
export const FLAG_CLOCK_RIGHT = 64;
export const FLAG_CLOCK_WRONG = 128;

const NAMES: Record<number, string> = {
  [HELLO]: 'HELLO',
  [WELCOME]: 'WELCOME',
  [ERROR]: 'ERROR',
  [PING]: 'PING',
  [PONG]: 'PONG',
  [PEER_CHALLENGE]: 'PEER_CHALLENGE',
  [PEER_PROOF]: 'PEER_PROOF',
  [GET]: 'GET',
  [SET]: 'SET',
  [DELETE]: 'DELETE',
  [SCAN]: 'SCAN',
  [LIST]: 'LIST',
  [STATUS]: 'STATUS',
  [RING]: 'RING',
  [OWNERS]: 'OWNERS',
  [TOP]: 'TOP',
  [EVENTS]: 'EVENTS',
  [REPAIR]: 'REPAIR',
  [RESTORE]: 'RESTORE',
  [LOG_LEVEL]: 'LOG_LEVEL',
  [CHANGE_CLUSTER]: 'CHANGE_CLUSTER',
  [CHANGE]: 'CHANGE',
  [BACKUP]: 'BACKUP',
  [TRANSACT]: 'TRANSACT',
  [COMMAND]: 'COMMAND',
  [VALUE]: 'VALUE',
  [ABSENT]: 'ABSENT',
  [DONE]: 'DONE',
  [RESULT]: 'RESULT',
  [WATCH]: 'WATCH',
  [UNWATCH]: 'UNWATCH',
  [EVENT]: 'EVENT',
  [EVAL]: 'EVAL',
  [POST]: 'POST',
  [SUBSCRIBE]: 'SUBSCRIBE',
  [PARTS]: 'PARTS',
  [BLOCK]: 'BLOCK',
  [UNBLOCK]: 'UNBLOCK',
  [SPACE]: 'SPACE',
  [MESSAGE]: 'MESSAGE',
  [WAITING]: 'WAITING',
  [FORM]: 'FORM',
  [REPLICA_READ]: 'REPLICA_READ',
  [REPLICA_APPLY]: 'REPLICA_APPLY',
  [REPLICA_PROMISE]: 'REPLICA_PROMISE',
  [REPLICA_COMPARE]: 'REPLICA_COMPARE',
  [REPLICA_PAGES]: 'REPLICA_PAGES',
  [READ_SAME]: 'READ_SAME',
  [READ_VERSION]: 'READ_VERSION',
  [READ_RECORD]: 'READ_RECORD',
  [APPLIED]: 'APPLIED',
  [STALE]: 'STALE',
  [UNSURE]: 'UNSURE',
  [COMPARED]: 'COMPARED',
  [REPLICA_COMPARE_KEYS]: 'REPLICA_COMPARE_KEYS',
  [REPLICA_LOOKUP]: 'REPLICA_LOOKUP',
  [LOOKED_UP]: 'LOOKED_UP',
  [GROUP_STAGE]: 'GROUP_STAGE',
  [GROUP_STAGED]: 'GROUP_STAGED',
  [GROUP_COMMIT]: 'GROUP_COMMIT',
  [GROUP_COMMITTED]: 'GROUP_COMMITTED',
};

/** Claims the number of a type that is declared elsewhere. */
export function nameType(type: number, name: string): void {
  assert(NAMES[type] === undefined, `${name} has another type number than ${NAMES[type]}`);
  NAMES[type] = name;
}

/** The name of a type for logs and error messages; unknown ones in hex. */
export function typeName(type: number): string {
  return NAMES[type] ?? `0x${type.toString(16).padStart(2, '0')}`;
}
