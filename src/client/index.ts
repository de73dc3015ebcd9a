/**
 * Quoral's client library. This is the package's entry point, which binds the client to real sockets and clocks.
 *
 * ```ts
 * import { connect } from 'quoral';
 * const kv = await connect('127.0.0.1:7400');
 * await kv.set('user:7', 'Ada', { ttlMs: 60_000 });
 * await kv.get('user:7'); // 'Ada'
 * await kv.close();
 * ```
 */
import { emitProcessWarning } from '../os/process-warning.js';
import { SystemClock } from '../os/system-clock.js';
import { systemRandom } from '../os/system-random.js';
import { TcpNetwork } from '../os/tcp-network.js';
import { loadKeyHasher } from '../ring/hash.js';
import { type KvClient, openClient } from './kv-client.js';
import type { ConnectOptions } from './options/options.js';
import { resolveTarget } from './options/target.js';
import { tlsOf } from './options/tls-option.js';

export type { BytesLike } from '../base/bytes.js';
export { type ErrorCode, KvError } from '../base/errors.js';
export type { Collection, CollectionType, ValueType } from '../collections/collection.js';
export type { CollectionContents, CollectionJson } from '../collections/json.js';
export type { StreamContents } from '../collections/stream/to-json.js';
export type { ChangePlan, MemberPlan } from '../membership/changes/change-plan.js';
export type { ClusterConfig, Member } from '../membership/config/cluster-config.js';
export { formatVersion, type Version } from '../version/version.js';
export type { Versioned } from './atomic-client.js';
export { type KeyFailure, KvBatchError } from './batch.js';
export type { Elements, ExpiryOptions } from './collections/arguments.js';
export type { CommandArguments } from './collections/command-methods.js';
export type { ElementScanOptions } from './collections/element-scan.js';
export type {
  FieldExpiryOptions,
  HashExpireOptions,
  HashSetExpiringOptions,
} from './collections/field-commands.js';
export type { HashFields } from './collections/hash-methods.js';
export type {
  ListDeleteOptions,
  ListEnd,
  ListEndOptions,
  ListPopOptions,
} from './collections/list-methods.js';
export type {
  MemberScores,
  OrderOptions,
  ScoreRange,
  ScoreRangeOptions,
  SortedSetAddOptions,
  SortedSetPopOptions,
} from './collections/sorted-set-commands.js';
export type { ScoredMember } from './collections/sorted-set-methods.js';
export type {
  StreamAddOptions,
  StreamClaimOptions,
  StreamConsumer,
  StreamGroupOptions,
  StreamPageOptions,
  StreamRangeOptions,
  StreamReadOptions,
  StreamTrimOptions,
} from './collections/stream-commands.js';
export type {
  ClaimedEntries,
  PendingEntry,
  StreamBufferEntry,
  StreamEntry,
} from './collections/stream-results.js';
export type { WaitOptions } from './collections/waiting.js';
export type { FiniteIterator } from './finite-iterator.js';
export type { KvClient } from './kv-client.js';
export type { Election, Leader } from './leases/election.js';
export type { Lease } from './leases/lease.js';
export type { RenewingLock } from './leases/renewing-lock.js';
export type { ListEntry, Listing } from './list.js';
export type { SubscribeTarget } from './messaging/pubsub-requests.js';
export type { Script, ScriptReply } from './messaging/script.js';
export type { ChannelMessage, Subscription } from './messaging/subscription.js';
export type { LeaseOptions, RenewingLockOptions } from './options/lease-options.js';
export type { CountOptions, ListOptions } from './options/list-options.js';
export type {
  EvalOptions,
  GapReason,
  ScriptOptions,
  SubscribeOptions,
  Topics,
} from './options/messaging-options.js';
export type {
  ConnectOptions,
  ExpireOptions,
  LockOptions,
  LogLevelOptions,
  OperationOptions,
  PrefixWatchOptions,
  ReadOptions,
  RepairOptions,
  ReplaceOptions,
  ScanOptions,
  SetCollectionOptions,
  SetOptions,
  TlsOptions,
  TransactionOptions,
  TransactionSetOptions,
  WatchOptions,
  WriteOptions,
} from './options/options.js';
export type { Lock } from './recipes/lock.js';
export type { Updated } from './recipes/pending-update.js';
export type { Transaction, TransactionEntry } from './recipes/transaction.js';
export type { ClusterChange, ImaginedJoin } from './requests/cluster-changes.js';
export type { CommandBufferReply, CommandReply } from './requests/command-reply.js';
export type { CommandArgument } from './requests/command-request.js';
export type { GivenCollection } from './requests/given-collection.js';
export type { KeyValues } from './requests/iterables.js';
export type { Entry } from './requests/replies.js';
export type { AnyEntry } from './requests/typed-value.js';
export type { OwnersView, RepairView, RingView, StatusView } from './requests/views.js';
export type { ScanEntry } from './scan.js';
export type { WatchEvent } from './watch/watch-event.js';
export type { Watch } from './watch/watch-stream.js';

/**
 * Connects to a cluster. The client fetches the ring from the first reachable address, and then connects to the
 * replicas of each key on demand.
 *
 * @param addresses one or more nodes as `host:port`, in an array or separated by commas; or a URL such as
 *   `quorals://user:password@a:7400,b:7400/1`, where `/1` is the database. One reachable node is enough.
 * @throws KvError `BAD_REQUEST` for an invalid address or option; `CONNECT_FAILED` or `TIMEOUT` if no node responds
 *   within `connectTimeoutMs`; `AUTH_REQUIRED` or `AUTH_FAILED` if no node accepts the login.
 */
export async function connect(
  addresses: string | readonly string[],
  options?: ConnectOptions,
): Promise<KvClient> {
  const target = resolveTarget(addresses, options);
  const ports = {
    clock: new SystemClock(),
    network: new TcpNetwork({ tls: tlsOf(target.options) }),
    random: systemRandom(),
    hasher: await loadKeyHasher(),
    warn: emitProcessWarning,
  };
  return openClient(ports, target.addresses, target.options);
}
