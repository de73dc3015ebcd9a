/** Finds out what a restore would do with each key, and changes nothing. */

import { showStoredKey } from '../../src/base/databases.ts';
import { plural } from '../../src/base/quantity.ts';
import type { BackupRecord } from '../../src/wire/backup-records.ts';
import { shortKey } from '../text/byte-encoding.ts';
import { batchesOf } from './batches.ts';
import { assessRestore, levelError } from './begin.ts';
import type { Blocks } from './block-cursor.ts';
import type { RunOptions } from './restore-run.ts';
import { selectRecords } from './selection.ts';
import { StepSender } from './step-sender.ts';

const EFFECTS = {
  added: (keys: string) => `would add ${keys}`,
  replaced: (keys: string) => `would replace ${keys}`,
  skipped: (keys: string) => `would skip ${keys} that the cluster has`,
  expired: (keys: string) => `would skip ${keys} that expired`,
  alreadyRestored: (keys: string) => `would skip ${keys} that an earlier run restored`,
};
type Effect = keyof typeof EFFECTS;

const EXAMPLES_MAX = 3;

export class DryRun {
  readonly counts: Record<Effect, number> = {
    added: 0,
    replaced: 0,
    skipped: 0,
    expired: 0,
    alreadyRestored: 0,
  };
  /** Whether other clients would get `LOADING`. */
  loads = false;
  /** The first keys of each effect, as they are shown. */
  readonly #examples = new Map<Effect, string[]>();
  readonly #options: RunOptions;

  constructor(options: RunOptions) {
    this.#options = options;
  }

  get keys(): number {
    return Object.values(this.counts).reduce((sum, count) => sum + count);
  }

  /** @throws UsageError if the restore would be refused. KvError otherwise. */
  async run(blocks: Blocks): Promise<void> {
    const options = this.#options;
    const sender = new StepSender(options);
    const { blocks: resumeAt, ifAbsent, loads, isUnguarded } = await assessRestore(sender, options);
    if (isUnguarded) throw levelError('--dry-run');
    this.loads = loads;
    const effects = {
      absent: 'added',
      present: ifAbsent ? 'skipped' : 'replaced',
      expired: 'expired',
    } as const;
    let block = 0;
    for await (const { records } of blocks) {
      const wanted = selectRecords(records, options);
      if (block++ < resumeAt) for (const record of wanted) this.#count('alreadyRestored', record);
      else
        for (const batch of batchesOf(wanted))
          for (const [i, state] of (await sender.preview(batch.records)).entries())
            this.#count(effects[state], batch.records[i]!);
      options.onProgress();
    }
  }

  /** One for each effect that matters. */
  lines(): string[] {
    const effects = Object.keys(EFFECTS) as Effect[];
    return effects.flatMap((effect) => {
      const [count, examples = []] = [this.counts[effect], this.#examples.get(effect)];
      if (count === 0 && effect !== 'added' && effect !== 'replaced') return [];
      const keys = count === 0 ? '' : `: ${examples.join(', ')}${count > examples.length ? ', ...' : ''}`;
      return `${EFFECTS[effect](plural(count, 'key'))}${keys}`;
    });
  }

  #count(effect: Effect, { key }: BackupRecord): void {
    if (this.counts[effect]++ < EXAMPLES_MAX)
      this.#examples.set(effect, [...(this.#examples.get(effect) ?? []), showStoredKey(key, shortKey)]);
  }
}
