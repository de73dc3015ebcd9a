/** Lets a test act when a write arrives at a node of a virtual cluster. */
import type { KvError } from '../../src/base/errors.ts';
import { AdmissionControl } from '../../src/replication/coordinator/admission/admission-control.ts';
import { patch } from '../simulation/planted/planted-bug.ts';

/** @param onWrite gets the number of writes so far, and may return an error that refuses this one. @returns a function that stops it. */
export function onWrites(onWrite: (count: number) => KvError | undefined): () => void {
  const { problemWith } = AdmissionControl.prototype;
  let count = 0;
  return patch(AdmissionControl.prototype, {
    problemWith(...args) {
      return onWrite(++count) ?? problemWith.apply(this, args);
    },
  });
}
