/** A conflict that makes a run void, because a key with an intent has no prediction. */
import type { Test } from 'tap';
import { Steps } from '../../src/transactions/protocol/steps.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { text } from './rig.ts';

const { lock, release } = Steps.prototype;

/** Leaves an intent on a key until the next transaction locks it. @param write commits a transaction on this key and another. */
export async function holdKey(t: Test, name: string, write: () => Promise<unknown>): Promise<void> {
  let releaseNow: (() => Promise<unknown>) | undefined;
  const undo = patch(Steps.prototype, {
    release(...args) {
      if (text(args[0]) !== name) return release.apply(this, args);
      return new Promise((resolve) => {
        releaseNow = () => release.apply(this, args).then(resolve);
      });
    },
    lock(...args) {
      if (text(args[0]) !== name || releaseNow === undefined) return lock.apply(this, args);
      undo();
      return releaseNow().then(() => lock.apply(this, args));
    },
  });
  t.teardown(undo);
  await write();
}
