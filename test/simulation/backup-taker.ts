/** Takes backups through random nodes during a run. It reads each one slowly, so that faults and moves overlap it. */

import { SeededRandom } from '../../src/base/seeded-random.ts';
import type { Collection } from '../../src/collections/collection.ts';
import { collectionToJson } from '../../src/collections/json.ts';
import { unpackRecords } from '../../src/wire/backup-records.ts';
import type { Body } from '../../src/wire/body.ts';
import { BACKUP } from '../../src/wire/message-type.ts';
import { type Answer, brief, LOST } from '../support/frame-client.ts';
import { valueText } from '../support/watch-recorder.ts';
import type { TakenBackup } from './checkers/backups.ts';
import { cellsIn } from './fields/cells.ts';
import { nameOf } from './values.ts';
import type { WorkloadContext } from './workload.ts';

const TIMEOUT_MS = 20_000;
const PAGE_ATTEMPTS = 3;

export class BackupTaker {
  readonly taken: TakenBackup[] = [];
  readonly #context: WorkloadContext;
  readonly #random: SeededRandom;

  constructor(context: WorkloadContext) {
    this.#context = context;
    this.#random = new SeededRandom(context.options.seed + 17);
  }

  /** Resolves when the clients' time is over and the last backup has ended. */
  async run(): Promise<void> {
    const { cluster, endMs, options } = this.#context;
    while (options.backupEveryMs > 0) {
      await this.#pause();
      if (cluster.clock.monotonicMs() >= endMs) return;
      await this.#take(cluster.names[this.#random.below(cluster.names.length)]!);
    }
  }

  async #take(node: string): Promise<void> {
    const { cluster, history, transcript } = this.#context;
    const calledAt = cluster.clock.monotonicMs();
    // The collections are too small to come in parts.
    const begun = await this.#call(node, { op: 'begin', fieldOrder: true });
    const begunAt = cluster.clock.monotonicMs();
    let outcome = begun;
    if (begun.kind === 'result') {
      const { backup } = begun.body;
      const entries: [string, string][] = [];
      await this.#pause();
      outcome = await this.#readPages(node, backup, entries);
      const isComplete = outcome.kind === 'result';
      if (isComplete) this.taken.push({ by: `backup@${node}`, calledAt, begunAt, entries });
      await this.#call(node, { op: 'end', backup, isComplete });
    }
    history.count('backup', outcome, cluster.clock.monotonicMs());
    const text = outcome.kind === 'error' ? `${brief(outcome)} ${outcome.message}` : 'done';
    transcript.tell(`op@${node}`, `backup from ${calledAt.toFixed(1)} ms → ${text}`);
  }

  async #readPages(node: string, backup: unknown, entries: [string, string][]): Promise<Answer> {
    let cursor: unknown;
    for (let failures = 0; ;) {
      const answer = await this.#call(node, { op: 'page', backup, cursor });
      if (answer.kind !== 'result') {
        if (++failures === PAGE_ATTEMPTS) return answer;
        await this.#pause();
        continue;
      }
      for (const { key, value } of unpackRecords(answer.body.records as Uint8Array)) {
        const name = Buffer.from(key).toString();
        const { jobs, hashes } = this.#context.keys;
        if (hashes.includes(name)) {
          const json = collectionToJson(value as Collection) as { value: Record<string, string> };
          entries.push(...cellsIn(name, json.value));
        } else if (!jobs.includes(name)) entries.push([name, nameOf(valueText({ value }))]);
      }
      cursor = answer.body.cursor;
      if (cursor === null) return answer;
    }
  }

  async #call(node: string, body: Body): Promise<Answer> {
    const { cluster } = this.#context;
    const client = cluster.client(node);
    const answer = await new Promise<Answer>((resolve) => {
      const timer = cluster.clock.setTimer(TIMEOUT_MS, () => resolve(LOST));
      void client.call(BACKUP, body).then((reply) => {
        cluster.clock.clearTimer(timer);
        resolve(reply);
      });
    });
    client.close();
    return answer;
  }

  #pause(): Promise<void> {
    const { cluster, options } = this.#context;
    const ms = (this.#random.next() * options.backupEveryMs) / 2;
    return new Promise((resolve) => cluster.clock.setTimer(ms, resolve));
  }
}
