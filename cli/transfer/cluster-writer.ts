/**
 * The writes of an import (`src/docs/migration.md`). A write without a reply may wait in a socket for any time, so its key is
 * not used again until that write can no longer take effect. Each write is also bounded in its version time, or conditional on what
 * the key held, which limits what it can replace if it outlives a failed run.
 */
import { latin1 } from '../../src/base/bytes.ts';
import { assert, indefinite, KvError } from '../../src/base/errors.ts';
import type { IdTrace } from '../../src/client/transport/request.ts';
import type { Version } from '../../src/version/version.ts';
import type { CliClient, RequestOptions } from '../client.ts';
import type { OnBytes } from '../output/large-values.ts';
import { type Session, writeOptions } from '../session.ts';
import { hasCode, storeValue, type ValueWrite } from './cluster-values.ts';

type Condition = ValueWrite['if'];
type Expiry = Pick<ValueWrite, 'ttlMs' | 'expiresAtMs'>;

/** A write with an indeterminate outcome. */
interface Doubt {
  readonly trace: IdTrace;
  readonly condition: Condition;
  readonly error: KvError;
}

/** Another client keeps writing the key, so the next write has no condition. */
const CONFLICTS_MAX = 3;

/** A busy node misses some bounds, and conditional writes would make it busier. */
const BOUNDS_MAX = 3;

const doubtsOfClients = new WeakMap<CliClient, Map<string, Doubt>>();

/** Each method makes one attempt, and is safe to call again. A key may have one call in flight. @throws KvError */
export class ClusterWriter {
  readonly #session: Session;
  readonly #client: CliClient;
  readonly #options: RequestOptions;
  /** By key. All writers of a client share it, because a following run makes new ones when it connects again. */
  readonly #doubts: Map<string, Doubt>;

  constructor(session: Session, client: CliClient) {
    this.#session = session;
    this.#client = client;
    this.#options = writeOptions({ ...session.settings, w: undefined });
    this.#doubts = doubtsOfClients.get(client) ?? new Map();
    doubtsOfClients.set(client, this.#doubts);
  }

  /** @param expiry is called just before the write, so that a TTL is current. */
  async store(
    { key, value }: Pick<ValueWrite, 'key' | 'value'>,
    expiry: () => Expiry,
    onBytes?: OnBytes,
  ): Promise<void> {
    const [session, client] = [this.#session, this.#client];
    await this.settle(key);
    if (value instanceof Uint8Array && (await this.#setBounded(key, value, expiry))) return;
    // Only a plain write has a quorum to choose.
    if (value instanceof Uint8Array && session.settings.w !== undefined) {
      const options = { ...writeOptions(session.settings), ...expiry() };
      return void (await this.#attempt(key, undefined, () => client.set(key, value, options)));
    }
    for (let conflicts = 0; ; conflicts++) {
      const condition = conflicts < CONFLICTS_MAX ? await this.#stateOf(key) : undefined;
      const write = { key, value, ...expiry(), ...(condition && { if: condition }) };
      const send = (trace: IdTrace) => storeValue(session, client, { ...write, trace }, onBytes);
      if (await this.#attempt(key, condition, send)) return;
      assert(condition !== undefined, 'only a conditional write is declined');
    }
  }

  /** Resolves with whether the key had this version. */
  async delete(key: Uint8Array, version: Version): Promise<boolean> {
    await this.settle(key);
    const options = { ...this.#options, if: version };
    return this.#attempt(key, version, (trace) => this.#client.writeRevocably(key, null, options, trace));
  }

  /** The fence: resolves once no earlier write of this client can change the key. */
  async settle(key: Uint8Array): Promise<void> {
    const doubt = this.#doubts.size === 0 ? undefined : this.#doubts.get(latin1(key));
    if (doubt === undefined) return;
    const { code, message } = doubt.error;
    const isSettled = await this.#revoke(key, doubt).catch((error: unknown) => {
      // The caller must not take a definite failure of the fence for that of the write.
      throw error instanceof KvError ? indefinite(error.code, error.message) : error;
    });
    if (!isSettled) throw indefinite(code, `${message}; the write cannot be revoked, so it was not repeated`);
    this.#doubts.delete(latin1(key));
  }

  /** Resolves with false, and without an effect, if the write can have no bound or the node's version time is beyond it. */
  async #setBounded(key: Uint8Array, value: Uint8Array, expiry: () => Expiry): Promise<boolean> {
    for (let bounds = 0; bounds < BOUNDS_MAX; bounds++) {
      const trace: IdTrace = {};
      const options = Object.assign(writeOptions(this.#session.settings), expiry());
      try {
        await this.#attempt(key, undefined, () => this.#client.setBounded(key, value, options, trace), trace);
        return true;
      } catch (error) {
        if (!(error instanceof KvError && error.code === 'CONFLICT' && error.definite)) throw error;
        if (trace.timeMax === undefined) break;
      }
    }
    return false;
  }

  async #revoke(key: Uint8Array, { trace, condition }: Doubt): Promise<boolean> {
    const isRevocable = trace.id !== undefined || trace.timeMax !== undefined;
    if (!isRevocable && condition === undefined) return false;
    if (await this.#client.revoke(key, trace, this.#options)) return true;
    if (isRevocable) return false;
    // An upload has no id. The revocation has given a value a new version, but cannot end an absence.
    const state = await this.#stateOf(key);
    if (typeof state !== 'object' || typeof condition !== 'object')
      return state !== undefined && state !== condition;
    return state.time !== condition.time || state.node !== condition.node;
  }

  async #attempt<T>(
    key: Uint8Array,
    condition: Condition,
    send: (trace: IdTrace) => Promise<T>,
    trace: IdTrace = {},
  ): Promise<T> {
    try {
      return await send(trace);
    } catch (error) {
      if (error instanceof KvError && !error.definite)
        this.#doubts.set(latin1(key), { trace, condition, error });
      throw error;
    }
  }

  /** Undefined for a user who may only write. */
  async #stateOf(key: Uint8Array): Promise<Condition> {
    try {
      return (await this.#client.getHeader(key, this.#options))?.version ?? 'absent';
    } catch (error) {
      if (!hasCode(error, 'PERMISSION_DENIED')) throw error;
      return undefined;
    }
  }
}
