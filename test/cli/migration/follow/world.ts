/** The real Follower between two servers in memory, on a virtual clock. */
import type { Session } from '../../../../cli/session.ts';
import { Findings } from '../../../../cli/transfer/migration/findings.ts';
import { Follower, type FollowOptions } from '../../../../cli/transfer/migration/follow/follower.ts';
import type { Tally } from '../../../../cli/transfer/migration/report.ts';
import { idOf, type Sides } from '../../../../cli/transfer/migration/store.ts';
import { randomStream } from '../../../support/random-stream.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { MemoryServer, MemoryStore } from './memory-server.ts';

export const TOLERANCE_MS = 2000;
const FINISH_TIMEOUT_MS = 20_000;
const RUN_MS_MAX = 200_000;

export interface Result extends Tally {
  /** The reason of each finding, by key. */
  readonly listed: Readonly<Record<string, string>>;
}

export class World {
  readonly clock = new VirtualClock();
  readonly source: MemoryServer;
  readonly target: MemoryServer;

  constructor(seed = 1) {
    this.source = new MemoryServer('source', this.clock, randomStream(seed, 'source'));
    this.target = new MemoryServer('target', this.clock, randomStream(seed, 'target'));
  }

  /** Call it before {@link run}. */
  at(timeMs: number, action: () => void): void {
    this.clock.setTimer(timeMs, action);
  }

  every(intervalMs: number, action: () => void): void {
    this.clock.setTimer(intervalMs, () => {
      action();
      this.every(intervalMs, action);
    });
  }

  /** @throws Error if the run does not end. */
  async run(requestAtMs: number, overrides: Partial<FollowOptions> = {}): Promise<Result> {
    const { clock } = this;
    const [settings, output] = [{ json: false, keys: 'utf8' }, { note() {} }];
    const session = { clock, signal: new AbortController().signal, settings, output } as unknown as Session;
    const poll = async () => (clock.monotonicMs() >= requestAtMs ? requestAtMs : undefined);
    const [findings, reconnect] = [new Findings(undefined), async () => this.#connect()];
    const options = { label: 'import', quiet: false, isShard: false, concurrency: 8, strict: false };
    const follower = new Follower(
      { session, request: { poll, instruction: 'finish' }, reconnect, findings, warn() {} },
      { ...options, ttlToleranceMs: TOLERANCE_MS, finishTimeoutMs: FINISH_TIMEOUT_MS, ...overrides },
    );
    let hasEnded = false;
    const running = follower.run(this.#connect()).finally(() => {
      hasEnded = true;
    });
    await clock.runUntil(RUN_MS_MAX, () => hasEnded);
    if (!hasEnded) throw new Error('the run does not end');
    const listed = findings.listed.map(({ database, key, reason }) => [
      idOf({ database, name: Buffer.from(key).toString('latin1') }),
      reason,
    ]);
    return { ...(await running), listed: Object.fromEntries(listed) };
  }

  #connect(): Sides {
    const [source, target] = [new MemoryStore(this.source), new MemoryStore(this.target)];
    const close = () => {
      source.close();
      target.close();
    };
    return {
      source,
      target,
      precision: { hasStreamCounters: true, hasDeliveryTimes: true },
      clocksMs: () => [this.source.nowMs, this.target.nowMs],
      close,
    };
  }
}
