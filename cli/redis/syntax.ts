/** Builds a command's syntax line from its entry in the command table, in the style of the Redis documentation. */

import type { KnownCommand } from '../../src/gateway/redis/catalog/command.ts';
import type { ArgumentDoc } from '../../src/ops/syntax.ts';

/**
 * For example `SET key value [EX seconds | PX milliseconds]`. Keywords are upper case, `[…]` is optional, `<… | …>` is
 * a choice, and `…` marks repetition.
 */
export function syntaxOf(command: KnownCommand, container?: KnownCommand): string {
  const words = container === undefined ? [command] : [container, command];
  const name = words.map((word) => word.name.toUpperCase()).join(' ');
  return [name, ...argumentsOf(command, words.length)].join(' ');
}

function argumentsOf(command: KnownCommand, words: number): string[] {
  const { arguments: docs, subcommands, arity } = command;
  if (docs !== undefined) return docs.map((doc) => formatArgument(doc));
  if (subcommands !== undefined) {
    const names = subcommands.map((subcommand) => subcommand.name.toUpperCase()).join(' | ');
    return [arity === -words ? `[${names}]` : `<${names}>`];
  }
  // Only the arity is known.
  const least = new Array<string>(Math.max(0, Math.abs(arity) - words)).fill('arg');
  return arity < 0 ? [...least, '[arg …]'] : least;
}

function formatArgument(doc: ArgumentDoc): string {
  const { type, token, optional = false, multiple = false } = doc;
  const choices = (doc.arguments ?? [])
    .map((choice) => formatArgument({ ...choice, optional: false }))
    .join(' | ');
  // The square brackets of an optional argument also group a choice.
  const isBracketed = type !== 'oneof' || (optional && !multiple && token === undefined);
  const content = type === 'oneof' ? (isBracketed ? choices : `<${choices}>`) : contentOf(doc);
  const repeated = multiple ? `${content} ${type === 'oneof' ? '…' : `[${content} …]`}` : content;
  const whole = token === undefined || type === 'pure-token' ? repeated : `${token} ${repeated}`;
  return optional ? `[${whole}]` : whole;
}

function contentOf(doc: ArgumentDoc): string {
  if (doc.type === 'pure-token') return doc.token ?? doc.name.toUpperCase();
  if (doc.type === 'block') return (doc.arguments ?? []).map((part) => formatArgument(part)).join(' ');
  return doc.name;
}
