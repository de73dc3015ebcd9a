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
import { diagnosticChannels } from '../os/diagnostic-channels.ts';
import { emitProcessWarning } from '../os/process-warning.ts';
import { SystemClock } from '../os/system-clock.ts';
import { systemRandom } from '../os/system-random.ts';
import { TcpNetwork } from '../os/tcp-network.ts';
import { loadKeyHasher } from '../ring/hash.ts';
import { sharedClock, sharedNetwork } from './context.ts';
import { type KvClient, openClient } from './kv-client.ts';
import type { ConnectOptions } from './options/options.ts';
import { resolveTarget } from './options/target.ts';
import { tlsOf } from './options/tls-option.ts';

export type { BytesLike } from '../base/bytes.ts';
export { type ErrorCode, KvError } from '../base/errors.ts';
export type { Collection, CollectionType, ValueType } from '../collections/collection.ts';
export type { CollectionContents, CollectionJson } from '../collections/json.ts';
export type { StreamContents } from '../collections/stream/to-json.ts';
export type { ChangePlan, MemberPlan } from '../membership/changes/change-plan.ts';
export type { ClusterConfig, Member } from '../membership/config/cluster-config.ts';
export { formatVersion, parseVersion, type Version } from '../version/version.ts';
export type { Versioned } from './atomic-client.ts';
export { type KeyFailure, KvBatchError } from './batch.ts';
export type { Elements, ExpiryOptions } from './collections/arguments.ts';
export type { CommandArguments } from './collections/command-methods.ts';
export type { ElementScanOptions } from './collections/element-scan.ts';
export type {
  FieldExpiryOptions,
  HashExpireOptions,
  HashSetExpiringOptions,
} from './collections/field-commands.ts';
export type { HashFields } from './collections/hash-methods.ts';
export type {
  ListDeleteOptions,
  ListEnd,
  ListEndOptions,
  ListPopOptions,
} from './collections/list-methods.ts';
export type {
  MemberScores,
  OrderOptions,
  ScoreRange,
  ScoreRangeOptions,
  SortedSetAddOptions,
  SortedSetPopOptions,
} from './collections/sorted-set-commands.ts';
export type { ScoredMember } from './collections/sorted-set-methods.ts';
export type {
  StreamAddOptions,
  StreamClaimOptions,
  StreamConsumer,
  StreamGroupOptions,
  StreamPageOptions,
  StreamRangeOptions,
  StreamReadOptions,
  StreamTrimOptions,
} from './collections/stream-commands.ts';
export type {
  ClaimedEntries,
  PendingEntry,
  StreamBufferEntry,
  StreamEntry,
} from './collections/stream-results.ts';
export type { WaitOptions } from './collections/waiting.ts';
export type {
  CallError,
  CallMessage,
  ConflictMessage,
  ConnectionMessage,
  RetryMessage,
} from './diagnostics/messages.ts';
export type { FiniteIterator } from './finite-iterator.ts';
export type { KvClient } from './kv-client.ts';
export type { Election, Leader } from './leases/election.ts';
export type { Lease } from './leases/lease.ts';
export type { RenewingLock } from './leases/renewing-lock.ts';
export type { ListEntry, Listing } from './list.ts';
export type { SubscribeTarget } from './messaging/pubsub-requests.ts';
export type { Script, ScriptReply } from './messaging/script.ts';
export type { ChannelMessage, Subscription } from './messaging/subscription.ts';
export type { LeaseOptions, RenewingLockOptions } from './options/lease-options.ts';
export type { CountOptions, ListOptions } from './options/list-options.ts';
export type {
  EvalOptions,
  GapReason,
  ScriptOptions,
  SubscribeOptions,
  Topics,
} from './options/messaging-options.ts';
export type {
  ConnectOptions,
  ExpireOptions,
  IncrementOptions,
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
} from './options/options.ts';
export type { Lock } from './recipes/lock.ts';
export type { Updated } from './recipes/pending-update.ts';
export type { Transaction, TransactionEntry } from './recipes/transaction.ts';
export type { TransactionListEntry } from './recipes/transaction-ranges.ts';
export type { ClusterChange, ImaginedJoin } from './requests/cluster-changes.ts';
export type { CommandBufferReply, CommandReply } from './requests/command-reply.ts';
export type { CommandArgument } from './requests/command-request.ts';
export type { GivenCollection } from './requests/given-collection.ts';
export type { KeyValues } from './requests/iterables.ts';
export type { Entry } from './requests/replies.ts';
export type { AnyEntry } from './requests/typed-value.ts';
export type { OwnersView, RepairView, RingView, StatusView } from './requests/views.ts';
export type { ScanEntry } from './scan.ts';
export type { Codec } from './views/codecs.ts';
export type { Key, KeyPart } from './views/key-codec.ts';
export type { StandardSchema } from './views/standard-schema.ts';
export type {
  TransactionView,
  View,
  ViewEntry,
  ViewListOptions,
  ViewOptions,
  ViewRange,
  ViewWatch,
} from './views/view.ts';
export type { WatchEvent } from './watch/watch-event.ts';
export type { Watch } from './watch/watch-stream.ts';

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
    clock: sharedClock(new SystemClock()),
    network: sharedNetwork(new TcpNetwork({ tls: tlsOf(target.options) })),
    random: systemRandom(),
    hasher: await loadKeyHasher(),
    warn: emitProcessWarning,
    channels: diagnosticChannels,
  };
  return openClient(ports, target.addresses, target.options);
}
