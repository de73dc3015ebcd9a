/** Rules by which the record of a transaction decides its outcome. */

import { latin1 } from '../../../src/base/bytes.ts';
import { Steps } from '../../../src/transactions/protocol/steps.ts';
import {
  encodeTransactionRecord,
  recordKeyOf,
} from '../../../src/transactions/protocol/transaction-record.ts';
import { Resolver } from '../../../src/transactions/resolver.ts';
import { Attempt } from '../../../src/transactions/sharing/attempt.ts';
import type { Interleaving } from './interleaving.ts';
import { type PlantedBug, patch } from './planted-bug.ts';
import { appendBoth, bug, get } from './transaction-scripts.ts';
import { NOT_SERIALIZABLE } from './violations.ts';

const { begin, commit } = Steps.prototype;
const { settle } = Attempt.prototype;

/** A reader meets the intent of a transaction that is about to commit. */
async function readBeforeCommit(run: Interleaving): Promise<void> {
  const [committing, deletion] = [run.hold('commit'), run.hold('deleteRecord')];
  await run.start('a', ...appendBoth('v1'));
  await run.start('b', get('x'));
  await committing.proceed();
  await deletion.proceed();
}

const noAbort = bug(
  'a reader resolves the intent of a pending transaction without aborting it',
  NOT_SERIALIZABLE,
  readBeforeCommit,
  () =>
    patch(Resolver.prototype, {
      async outcomeOf(id) {
        return this.steps.writesOf(await this.steps.readRecord(id));
      },
    }),
);

const unconditionalCommit = bug(
  'a transaction commits though its record is no longer pending',
  NOT_SERIALIZABLE,
  readBeforeCommit,
  () =>
    patch(Steps.prototype, {
      commit(id, writes, round) {
        const next = encodeTransactionRecord({ id, state: 'committed', writes, round });
        return this.registers.update(recordKeyOf(id), () => ({ next, result: true }));
      },
    }),
);

const recordLast = bug(
  'a transaction writes its record after its intents',
  NOT_SERIALIZABLE,
  readBeforeCommit,
  () =>
    patch(Steps.prototype, {
      async begin() {},
      async commit(id, writes, round) {
        await begin.call(this, id, {});
        return commit.call(this, id, writes, round);
      },
    }),
);

const beginRepeated = bug(
  'a transaction repeats a Begin whose outcome is unknown',
  NOT_SERIALIZABLE,
  async (run) => {
    const [firstBegin, committing] = [run.hold('begin'), run.hold('commit')];
    await run.start('a', ...appendBoth('v1'));
    await firstBegin.timeOut();
    await run.start('b', get('x'));
    await firstBegin.takeEffect();
    await committing.proceed();
  },
  () =>
    patch(Steps.prototype, {
      begin(...args) {
        return begin.apply(this, args).catch(() => begin.apply(this, args));
      },
    }),
);

const missingIsAborted = bug(
  'a transaction whose commit timed out takes a missing record for an abort',
  NOT_SERIALIZABLE,
  async (run) => {
    const committing = run.hold('commit');
    await run.start('a', ...appendBoth('v1'));
    await committing.takeEffect();
    await run.start('b', get('x'));
    await committing.timeOut();
  },
  () =>
    patch(Attempt.prototype, {
      async settle(...args) {
        const result = await settle.apply(this, args);
        return result.kind === 'unknown' ? { ...result, kind: 'failed' } : result;
      },
    }),
);

const beginBesideLocks = bug(
  'a transaction sends its Begin beside its locks, and awaits it only before the commit',
  NOT_SERIALIZABLE,
  async (run) => {
    const beginning = run.hold('begin');
    await run.start('a', ...appendBoth('v1'));
    await run.start('b', get('x'));
    await beginning.proceed();
  },
  () => {
    const begun = new Map<string, Promise<void>>();
    return patch(Steps.prototype, {
      async begin(id, options) {
        begun.set(latin1(id), begin.call(this, id, options));
      },
      async commit(id, ...rest) {
        await begun.get(latin1(id));
        return commit.call(this, id, ...rest);
      },
    });
  },
);

export const COMMIT_BUGS: readonly PlantedBug[] = [
  noAbort,
  unconditionalCommit,
  recordLast,
  beginRepeated,
  missingIsAborted,
  beginBesideLocks,
];
