/** The state of a node's storage, as the flags of its PING and PONG. Older versions ignore the flags that they do not know. */
import type { Resource } from '../storage/space.js';
import { FLAG_NO_DISK, FLAG_NO_MEMORY, FLAG_NOT_SERVING } from '../wire/message-type.js';
import type { LinkContext } from './link-context.js';

export function storageFlags({ replica }: LinkContext): number {
  const { shortage } = replica.space;
  const space = shortage === undefined ? 0 : shortage === 'disk' ? FLAG_NO_DISK : FLAG_NO_MEMORY;
  return (replica.isServing ? 0 : FLAG_NOT_SERVING) | space;
}

export function shortageIn(flags: number): Resource | undefined {
  if ((flags & FLAG_NO_DISK) !== 0) return 'disk';
  return (flags & FLAG_NO_MEMORY) !== 0 ? 'memory' : undefined;
}
