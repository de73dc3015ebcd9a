/** WAIT. A write is replicated before its reply, so this only follows the earlier commands, and reports what their quorum guarantees. */

import { wideIntegerAt } from '../arguments.ts';
import { NOT_AN_INTEGER } from '../errors.ts';
import type { Command } from '../execution/command-context.ts';

export const WAIT: Command = {
  name: 'wait',
  syntax: 'numreplicas:integer timeout:integer',
  categories: ['connection'],
  flags: [],
  runsInScripts: true,
  group: 'generic',
  summary: 'Returns how many replicas besides the first are certain to hold an acknowledged write.',
  since: '3.0.0',
  order: 'alone',
  begin(context, args) {
    if (wideIntegerAt(args, 1) === undefined) return context.fail(NOT_AN_INTEGER);
    const timeoutMs = wideIntegerAt(args, 2);
    if (timeoutMs === undefined) return context.fail('ERR timeout is not an integer or out of range');
    if (timeoutMs < 0n) return context.fail('ERR timeout is negative');
    const { service } = context.host;
    const copies = context.view
      ? service.copiesPerTransaction
      : service.copiesPerWrite(context.session.store);
    context.reply((reply) => reply.integer(copies - 1));
  },
  // Other commands without keys still run after an indeterminate write, but this one would vouch for it.
  abort: (context, _args, error) => context.fail(error),
};
