/**
 * Writes keys to Redis, each atomically. A small value is built within its transaction. Any other is built under a temporary
 * name first, with short commands, and then renamed.
 */

import { randomUUID } from 'node:crypto';
import type { Clock } from '../../../src/ports/clock.ts';
import type { OnBytes } from '../../output/large-values.ts';
import type { Session } from '../../session.ts';
import { type AnyValue, typeOfAny } from '../large/spooled-collection.ts';
import { hasFieldTtls, lastDeadlineOf } from '../large/timed-hash.ts';
import { KeyProblem } from '../migration/findings.ts';
import type { Guard, KeyState, StoreKey, Target } from '../migration/store.ts';
import { CLOCK_ERROR_MS } from '../remote-clock.ts';
import { type Command, integerIn } from './pipeline.ts';
import { RedisStore, type RedisStoreOptions } from './redis-store.ts';
import { bytesOfCommands, type RedisServer } from './server.ts';
import { REDIS_TRAITS } from './types.ts';
import { commandsToBuild } from './value-commands.ts';
import { requireNoError, WriteBatches } from './write-batches.ts';
import { type Leftovers, TEMPORARY_PREFIX, WriteFence } from './write-fence.ts';
import { WriteTrial } from './write-trial.ts';

export interface RedisTargetOptions extends RedisStoreOptions {
  /** A second connection, because the transaction of a read would end the WATCH of a write. */
  readonly writer: RedisServer;
  readonly replaces: boolean;
  readonly isDryRun: boolean;
  /** Whether the run needs WATCH, for a write that must not replace, or for a delete. */
  readonly hasGuards: boolean;
  readonly leftovers: Leftovers;
}

/** A temporary key outlives a killed export by this time. */
const TEMPORARY_TTL_MS = '600000';
/** A key whose TTL has run out during its copy must still outlive its RENAME. */
const RENAMED_TTL_MS_MIN = 100;
const STEP_BYTES = 256 * 1024;
const STREAM_COUNTERS_VERSION_MIN = 7;

export class RedisTarget extends RedisStore implements Target {
  readonly replaces: boolean;
  readonly hasStreamCounters: boolean;
  readonly #version: number;
  readonly #hasFieldTtls: boolean;
  readonly #clock: Clock;
  readonly #writer: RedisServer;
  readonly #fence: WriteFence;
  readonly #batches: WriteBatches;
  readonly #leftovers: Set<StoreKey>;
  readonly #trial: WriteTrial | undefined;
  readonly #hasGuards: boolean;

  constructor(session: Session, server: RedisServer, options: RedisTargetOptions) {
    super(session, server, options);
    this.replaces = options.replaces;
    this.#version = server.survey.version ?? STREAM_COUNTERS_VERSION_MIN;
    this.hasStreamCounters = this.#version >= STREAM_COUNTERS_VERSION_MIN;
    this.#hasFieldTtls = server.survey.hasFieldTtls;
    this.#clock = session.clock;
    this.#writer = options.writer;
    this.#leftovers = options.leftovers.temporaries;
    this.#fence = new WriteFence(options.writer, options.leftovers);
    this.#trial = options.isDryRun ? new WriteTrial(server) : undefined;
    this.#hasGuards = options.hasGuards;
    this.#batches = new WriteBatches(options.writer, session.clock, this.#fence);
  }

  async requireStorable(key: StoreKey, state: KeyState): Promise<void> {
    const [{ database }, { value }] = [key, state];
    const type = typeOfAny(value);
    const { versionMin } = REDIS_TRAITS[type];
    if (this.#version < versionMin)
      throw new KeyProblem('type', `a ${type} needs Redis ${versionMin} or later`);
    if (!this.#hasFieldTtls && hasFieldTtls(value))
      throw new KeyProblem(
        'field-ttl',
        'TTLs of fields need Redis 7.4 or Valkey 9; upgrade, or copy the hash without them with --drop-field-ttls',
      );
    if (await this.server.canSelect(database))
      return this.#trial?.require(key, this.#trialCommands(key, state));
    const remedy = `copy it into another with --db ${database} and redis://HOST/DATABASE`;
    throw new KeyProblem('database', `the target refused SELECT ${database}; ${remedy}`);
  }

  async write(
    key: StoreKey,
    state: KeyState,
    guard: Guard,
    onBytes?: OnBytes,
  ): Promise<'written' | 'refused'> {
    const { value } = state;
    this.server.databases.add(key.database);
    const commit = (bytes: number, commands: () => readonly Command[]) =>
      this.#batches.add({
        key,
        guard: this.replaces ? undefined : guard,
        bytes,
        commands,
      });
    if (isBuiltInPlace(value)) {
      const building = [...commandsToBuild(key.name, value, this)];
      return commit(bytesOfCommands(building), () => this.#replacement(key, state, building));
    }
    const temporary = { database: key.database, name: TEMPORARY_PREFIX + randomUUID() };
    let outcome: 'written' | 'refused' | undefined;
    try {
      await this.#build(temporary, value, onBytes);
      const renaming = () => this.#renaming(temporary, key, state);
      outcome = await commit(bytesOfCommands(renaming()), renaming);
      return outcome;
    } catch (error) {
      // The temporary key disappears with its last field, as the copy would have.
      if (!(error instanceof KeyProblem) || lastDeadlineOf(value) > this.#latestTimeMs()) throw error;
      return await commit(key.name.length, () => [['UNLINK', key.name]]);
    } finally {
      if (outcome !== 'written') await this.#discard(temporary).catch(() => this.#leftovers.add(temporary));
    }
  }

  delete(key: StoreKey, guard: Guard): Promise<'written' | 'refused'> {
    return this.#batches.add({ key, guard, bytes: key.name.length, commands: () => [['UNLINK', key.name]] });
  }

  override async check(isForced = false): Promise<void> {
    await super.check(isForced);
    await this.#writer.checkIfDue();
    await this.#fence.settle();
    await Promise.all([...this.#leftovers].map((temporary) => this.#discard(temporary)));
  }

  protected override covers(key: StoreKey): boolean {
    return super.covers(key) && !key.name.startsWith(TEMPORARY_PREFIX);
  }

  #latestTimeMs(): number {
    return (this.server.clock?.nowMs ?? this.#clock.wallMs()) + CLOCK_ERROR_MS;
  }

  async #discard(temporary: StoreKey): Promise<void> {
    await this.#writer.send(temporary.database, [['UNLINK', temporary.name]]);
    this.#leftovers.delete(temporary);
  }

  /** Includes each kind of command that {@link write} would send. */
  *#trialCommands(key: StoreKey, state: KeyState): Generator<Command> {
    if (this.#hasGuards) yield ['WATCH', key.name];
    if (isBuiltInPlace(state.value))
      return yield* this.#replacement(key, state, commandsToBuild(key.name, state.value, this));
    const temporary = TEMPORARY_PREFIX + randomUUID();
    for (const step of stepsOf(commandsToBuild(temporary, state.value, this))) {
      yield* checkedStep(temporary, step);
      // Only a stream and a timed hash have other commands in their later steps.
      if (REDIS_TRAITS[typeOfAny(state.value)].isBuiltUniformly && !hasFieldTtls(state.value)) break;
    }
    yield* this.#renaming({ ...key, name: temporary }, key, state);
  }

  #replacement(key: StoreKey, state: KeyState, building: Iterable<Command>): Command[] {
    return [['UNLINK', key.name], ...building, this.#expiryOf(key, state)];
  }

  /** The temporary key may have expired or been evicted, so only RENAME, which then fails, may touch the key. */
  #renaming(temporary: StoreKey, key: StoreKey, state: KeyState): Command[] {
    return [this.#expiryOf(temporary, state, RENAMED_TTL_MS_MIN), ['RENAME', temporary.name, key.name]];
  }

  #expiryOf({ name }: StoreKey, { endsAtMs }: KeyState, ttlMsMin = 0): Command {
    const ttlMs = Math.max(ttlMsMin, Math.ceil(endsAtMs - this.#clock.monotonicMs()));
    return Number.isFinite(ttlMs) ? ['PEXPIRE', name, String(ttlMs)] : ['PERSIST', name];
  }

  /** Each step is a transaction that first checks for the earlier ones, because the key could have expired or been evicted. */
  async #build({ database, name }: StoreKey, value: AnyValue, onBytes: OnBytes | undefined): Promise<void> {
    let [doneBytes, isFirst] = [0, true];
    for (const step of stepsOf(commandsToBuild(name, value, this))) {
      const results = await this.#batches.runUnwatched(database, checkedStep(name, step));
      requireNoError(results);
      if (!isFirst && integerIn(results[0]) === 0)
        throw new KeyProblem('target', 'the target lost the value while it was written; raise its maxmemory');
      isFirst = false;
      doneBytes += step.reduce((sum, words) => words.reduce((bytes, { length }) => bytes + length, sum), 0);
      onBytes?.('written', doneBytes, value.length);
    }
  }
}

/** A transaction does not undo its earlier commands if one fails, as those of a stream can. */
function isBuiltInPlace(value: AnyValue): boolean {
  return (
    value instanceof Uint8Array || (value.length <= STEP_BYTES && REDIS_TRAITS[value.type].isBuiltUniformly)
  );
}

function checkedStep(name: string, step: readonly Command[]): Command[] {
  return [['EXISTS', name], ...step, ['PEXPIRE', name, TEMPORARY_TTL_MS]];
}

function* stepsOf(commands: Iterable<Command>): Generator<Command[]> {
  let [step, bytes]: [Command[], number] = [[], 0];
  for (const command of commands) {
    step.push(command);
    bytes += bytesOfCommands([command]);
    if (bytes < STEP_BYTES) continue;
    yield step;
    [step, bytes] = [[], 0];
  }
  if (step.length > 0) yield step;
}
