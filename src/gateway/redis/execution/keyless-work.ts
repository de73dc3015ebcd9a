/** Meters a connection's commands without data, such as INFO and COMMAND DOCS, by their arguments and replies. */

import { spend } from '../../../base/work-meter.ts';
import { ChargedWork } from '../../../scheduling/charged-work.ts';

const COMMAND_STEPS = 20;
const ARGUMENT_STEPS = 30;
/** Most long replies consist of many small items. The rest of a longer one is not counted, because it is mostly copied. */
const STEPS_PER_REPLY_BYTE = 2;
const REPLY_BYTES_MAX = 1024 * 1024;

export class KeylessWork extends ChargedWork {
  /** @param begin starts the command, and returns the bytes of replies that it has written. */
  run(argumentCount: number, begin: () => number): void {
    this.charge(() => {
      const bytes = Math.min(Math.max(0, begin()), REPLY_BYTES_MAX);
      spend(COMMAND_STEPS + argumentCount * ARGUMENT_STEPS + bytes * STEPS_PER_REPLY_BYTE);
    });
  }
}
