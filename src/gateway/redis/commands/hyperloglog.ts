/** PFADD, PFCOUNT and PFMERGE. */

import { Sketch } from '../../../ops/hyperloglog/sketch.ts';
import { eventsOfWrite } from '../../../ops/key-events.ts';
import { requireString } from '../../../ops/key-view.ts';
import { READ, READ_WRITE } from '../../../service/access/key-access.ts';
import type { TransactionView } from '../../../transactions/view.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { distinctFrom } from '../arguments.ts';
import { commandFor } from '../catalog/operation-commands.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import { operandsOf } from '../execution/operands.ts';

const HYPERLOGLOG = {
  since: '2.8.9',
  complexity: 'O(N) where N is the number of arguments',
} as const;

export const HYPERLOGLOG_COMMANDS: readonly Command[] = [
  {
    ...commandFor('addDistinct'),
    ...HYPERLOGLOG,
    name: 'pfadd',
    syntax: 'key [element ...]',
    keyFlags: [['RW', 'insert']],
    summary: 'Adds elements to a HyperLogLog. Returns 1 if that has changed it.',
    begin(context, args) {
      const { copies: elements, ...rest } = operandsOf(args, 2);
      context.execute({ op: 'addDistinct', elements, ...rest }, (reply, { done }) =>
        reply.integer(Number(done)),
      );
    },
  },
  {
    ...commandFor('countDistinct'),
    ...HYPERLOGLOG,
    name: 'pfcount',
    syntax: 'key [key ...]',
    needsView: true,
    order: 'keys',
    summary: 'Estimates the number of distinct elements in the union of HyperLogLogs.',
    begin: count,
  },
  {
    ...HYPERLOGLOG,
    name: 'pfmerge',
    syntax: 'destkey:key [sourcekey:key ...]',
    flags: ['write', 'denyoom'],
    group: 'hyperloglog',
    firstKeyAccess: READ_WRITE,
    keyAccess: READ,
    keyFlags: [
      ['RW', 'access', 'insert'],
      ['RO', 'access'],
    ],
    needsView: true,
    summary: 'Atomically adds the elements of other HyperLogLogs to the first.',
    begin: merge,
  },
];

function count(context: CommandContext, args: RequestArguments): void {
  if (args.count === 2)
    return context.execute({ op: 'countDistinct' }, (reply, result) => reply.wideInteger(result.count));
  const keys = distinctFrom(args, 1);
  context.transact({
    keys,
    isReadOnly: true,
    run(view) {
      const total = Sketch.countUnion(sketchesAt(view, keys));
      return (reply) => reply.wideInteger(total);
    },
  });
}

function merge(context: CommandContext, args: RequestArguments): void {
  const keys = distinctFrom(args, 1);
  context.transact({
    keys,
    run(view) {
      const { value, expiryMs } = requireString(view.readWhole(keys[0]!));
      const sketch = new Sketch(value);
      // The destination is merged too, which verifies all of it.
      sketch.merge(sketchesAt(view, keys));
      view.write(keys[0]!, { value: sketch.encode(), expiryMs });
      view.notify(keys[0]!, ...eventsOfWrite(value !== undefined, true, ['pfadd']));
      return (reply) => reply.status('OK');
    },
  });
}

function* sketchesAt(view: TransactionView, keys: readonly Uint8Array[]): Generator<Sketch> {
  for (const key of keys) yield new Sketch(requireString(view.readWhole(key)).value);
}
