/** Copies the arguments of a request for an operation. */
import { mayBePacked, type PackedArguments } from '../../../ops/packed-arguments.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';

/** These include a command's options, which are examined before it runs. */
const LEADING_COUNT = 1024;

/** The arguments from `first` on. Those in `packed` follow the copies. */
export function operandsOf(
  args: RequestArguments,
  first: number,
): { readonly copies: Uint8Array[]; readonly packed?: PackedArguments } {
  const end = first + LEADING_COUNT;
  if (args.count <= end || !mayBePacked(args.count - end, args.sizeOf(end)))
    return { copies: args.copiesFrom(first) };
  const lengths = Array.from({ length: args.count - end }, (_, i) => args.length(end + i));
  return { copies: args.copiesFrom(first, end), packed: { bytes: args.joined(end), lengths } };
}
