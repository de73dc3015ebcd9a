/** Connects to Redis and to the cluster, and makes one the source and the other the target. */
import { toBytes } from '../../../src/base/bytes.ts';
import { KvError } from '../../../src/base/errors.ts';
import { COLLECTION_BYTES_MAX_DEFAULT } from '../../../src/base/limits.ts';
import { effectiveReplicas, majority, quorumOf } from '../../../src/membership/config/cluster-config.ts';
import { readPassword, resolveTls, type TlsFlags } from '../../access.ts';
import type { Session } from '../../session.ts';
import { UsageError } from '../../usage-error.ts';
import type { Retries } from '../cluster-keys.ts';
import { userWithRules } from '../cluster-view.ts';
import type { Role } from '../redis/pipeline.ts';
import { RedisStore } from '../redis/redis-store.ts';
import { RedisTarget } from '../redis/redis-target.ts';
import { RedisServer, type ServerOptions } from '../redis/server.ts';
import { type Login, PERMISSIONS } from '../redis/survey.ts';
import type { RedisUrl } from '../redis/url.ts';
import { Leftovers } from '../redis/write-fence.ts';
import { ClusterStore, DEFAULT_LIMITS } from './cluster-store.ts';
import type { Mode } from './copier.ts';
import type { Scope, Sides } from './store.ts';
import { TrialCluster } from './trial-cluster.ts';

export interface SidesOptions {
  /** Of Redis. */
  readonly role: Role;
  readonly url: RedisUrl;
  readonly passwordFile: string | undefined;
  readonly tls: TlsFlags;
  readonly mode: Mode;
  readonly scope: Scope;
  readonly isShard: boolean;
  readonly follows: boolean;
  readonly dropsFieldTtls: boolean;
  /** An export may overwrite the keys of the target. */
  readonly replaces: boolean;
  readonly retries: Retries;
}

export interface OpenSides extends Sides {
  readonly redis: RedisServer;
  /** False only in the dry run of an import, which then assumes the default limits. */
  readonly hasCluster: boolean;
}

/**
 * The caller must close the result.
 * @param leftovers the same for all connections of a run.
 * @throws UsageError or KvError, before anything is written.
 */
export async function openSides(
  session: Session,
  options: SidesOptions,
  leftovers = new Leftovers(),
): Promise<OpenSides> {
  const { role, mode, scope, follows, replaces } = options;
  const servers: RedisServer[] = [];
  let opened: OpenCluster | undefined;
  const close = () => {
    opened?.close();
    for (const server of servers) server.close();
  };
  try {
    const serverOptions = await serverOptionsOf(session, options);
    const connect = async (isWriter = false) =>
      servers[servers.push(await RedisServer.open({ ...serverOptions, isWriter })) - 1]!;
    const redis = await connect();
    opened = await openCluster(session, options);
    const { cluster, limits, hasCluster } = opened;
    const collectionBytesMax = limits.collectionBytesMax ?? COLLECTION_BYTES_MAX_DEFAULT;
    const reading = { scope, collectionBytesMax, canWait: follows };
    const clocks = [redis.clock, hasCluster || !redis.clock ? cluster.clock : undefined].filter(
      (clock) => clock !== undefined,
    );
    const common = { redis, hasCluster, close, clocksMs: () => clocks.map(({ nowMs }) => nowMs) };
    if (role === 'source') {
      const precision = { hasStreamCounters: true, hasDeliveryTimes: true };
      return { ...common, source: new RedisStore(session, redis, reading), target: cluster, precision };
    }
    if (mode !== 'verify' && !redis.survey.hasTransactions)
      throw new UsageError('the target refused MULTI', {
        advice: `give its user the rules ${PERMISSIONS.target}`,
      });
    const target = new RedisTarget(session, redis, {
      ...reading,
      replaces,
      isDryRun: mode === 'dry-run',
      hasGuards: !replaces || follows,
      leftovers,
      writer: await connect(true),
    });
    // Redis replaces a delivery time that its own clock has not reached.
    const precision = { hasStreamCounters: target.hasStreamCounters, hasDeliveryTimes: false };
    return { ...common, source: cluster, target, precision };
  } catch (error) {
    close();
    throw error;
  }
}

export interface OpenCluster extends Pick<OpenSides, 'hasCluster' | 'close'> {
  readonly cluster: ClusterStore;
  readonly limits: typeof DEFAULT_LIMITS;
}

/** The caller must close the result. @throws UsageError or KvError */
export async function openCluster(
  session: Session,
  options: Pick<SidesOptions, 'role' | 'mode' | 'scope' | 'follows' | 'retries' | 'dropsFieldTtls'>,
): Promise<OpenCluster> {
  const { role, mode, scope, follows, retries } = options;
  const isTrial = role === 'source' && mode === 'dry-run';
  const limits = await limitsOf(session, isTrial);
  const hasCluster = limits !== DEFAULT_LIMITS;
  const reader = follows && hasCluster ? await withMajorityReads(session) : session;
  const isSource = role === 'target';
  const dropsFieldTtls = isSource && options.dropsFieldTtls;
  const clusterOptions = { limits, scope, retries, isSource, dropsFieldTtls };
  const needsTrial = isTrial && hasCluster && (await userWithRules(session));
  const trial = needsTrial ? await TrialCluster.open(reader, clusterOptions) : undefined;
  const cluster = trial ?? new ClusterStore(reader, clusterOptions);
  return { cluster, limits, hasCluster, close: () => trial?.close() };
}

export function noClusterWarning({ hosts }: Session): string {
  return `cannot connect to the cluster at ${hosts.join(', ')}, so the default limits apply`;
}

async function serverOptionsOf(session: Session, options: SidesOptions): Promise<ServerOptions> {
  const { clock, signal, env } = session;
  const { role, url, scope, isShard, dropsFieldTtls } = options;
  const tls = await resolveTls(options.tls, url.isTls, `--${role}-tls`);
  const fromFile = options.passwordFile === undefined ? undefined : await readPassword(options.passwordFile);
  const fromVariable = role === 'source' ? env.QUORAL_SOURCE_PASSWORD : env.QUORAL_TARGET_PASSWORD;
  return {
    role,
    address: url.address,
    database: scope.database,
    isShard,
    dropsFieldTtls: dropsFieldTtls && role === 'source',
    login: loginOf(url, fromFile, fromVariable || undefined),
    isTls: tls !== undefined,
    network: session.network(tls),
    clock,
    signal,
  };
}

/** A single word before the `@` is the user if a password comes from elsewhere, and otherwise the password, as in redis-cli. */
function loginOf({ credentials }: RedisUrl, fromFile?: string, fromVariable?: string): Login | undefined {
  const isLonePassword = credentials.length === 1 && (fromFile ?? fromVariable) === undefined;
  const [user, inUrl] = (isLonePassword ? [undefined, ...credentials] : credentials).map((word) =>
    word?.length ? word : undefined,
  );
  const password = fromFile ?? inUrl ?? fromVariable;
  if (password === undefined && user === undefined) return undefined;
  // A user with the rule `nopass` accepts any password.
  return { username: user, password: toBytes(password ?? '') };
}

async function limitsOf(session: Session, isClusterOptional: boolean): Promise<typeof DEFAULT_LIMITS> {
  try {
    return await (await session.client()).storeLimits();
  } catch (error) {
    if (isClusterOptional && error instanceof KvError && error.code === 'CONNECT_FAILED')
      return DEFAULT_LIMITS;
    throw error;
  }
}

/** A read of fewer replicas could return the old value after the last notification. */
async function withMajorityReads(session: Session): Promise<Session> {
  const ring = await (await session.client()).ring();
  const replicas = effectiveReplicas(ring);
  const r = majority(replicas);
  return (session.settings.r ?? quorumOf(ring.readQuorum, replicas)) >= r
    ? session
    : { ...session, settings: { ...session.settings, r } };
}
