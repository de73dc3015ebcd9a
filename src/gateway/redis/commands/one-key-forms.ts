/** Commands that take several steps, for when all their keys are one whose value is at hand: then they take one. */

import { definite } from '../../../base/errors.js';
import { isAbsent } from '../../../version/record.js';
import type { Change } from '../../atomic/change.js';
import { remove } from '../../atomic/changes.js';
import { type Command, keyPlaces } from '../command.js';
import { wrongArguments } from '../errors.js';
import { bitsWithin, rangeOf } from './bits.js';
import { replyValue } from './strings.js';

type Begin = Command['begin'];

const del: Begin = (call) => call.change(remove('always'), (reply, isDone) => reply.integer(isDone ? 1 : 0));

/** A key that is named twice counts twice. */
const countThere: Begin = (call, args) =>
  call.read((reply, bytes, start, length) =>
    reply.integer(isAbsent(bytes, start, length) ? 0 : args.count - 1),
  );

export const ONE_KEY_FORMS: ReadonlyMap<string, Begin> = new Map<string, Begin>([
  ['del', del],
  ['unlink', del],
  ['exists', countThere],
  ['touch', countThere],
  [
    'mget',
    (call, args) =>
      call.read((reply, bytes, start, length) => {
        reply.array(args.count - 1);
        for (let i = 1; i < args.count; i++) replyValue(reply, bytes, start, length);
      }),
  ],
  [
    'mset',
    (call, args) => {
      if (args.count % 2 === 0) return call.fail(wrongArguments('mset'));
      const last = keyPlaces(call.command!, args.count).at(-1)! + 1;
      call.write(args.bytes, args.start(last), args.length(last), 0);
    },
  ],
  [
    'bitcount',
    (call, args) => {
      const range = rangeOf(args);
      const counting: Change<number> = ({ value }) => {
        call.host.statistics.onLookUp(value === undefined);
        const count = bitsWithin(range, value);
        if (typeof count === 'string') throw definite('BAD_REQUEST', count.replace(/^ERR /, ''));
        return { answer: count };
      };
      call.change(counting, (reply, count) => reply.integer(count));
    },
  ],
]);
