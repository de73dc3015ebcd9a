import { Registers } from '../../src/transactions/protocol/registers.ts';
import { lastingMark } from '../../src/version/record.ts';
import { isSameVersion } from '../../src/version/version.ts';
import { patch } from '../simulation/planted/planted-bug.ts';

/** Makes transactions write marks without the lasting bit, which old data directories still hold. @returns the undo. */
export function storePlainMarks(): () => void {
  const { update } = Registers.prototype;
  return patch(Registers.prototype, {
    update(this: Registers, key, step, options) {
      const plainStep: typeof step = (found, nowMs) => {
        const outcome = step(found, nowMs);
        const { next } = outcome;
        if (next?.mark === undefined || !isSameVersion(next.mark, lastingMark(found.version))) return outcome;
        return { ...outcome, next: { ...next, mark: found.version } };
      };
      return update.call(this, key, plainStep, options);
    },
  } as Partial<Registers>);
}
