/**
 * Code for `luaS_newlstr`, which interns every string, so that it hashes all bytes. Lua 5.1 samples at most 31 of them, so similar
 * long strings would share one chain, and take quadratic time. Shorter strings keep their hashes, and so their order in `pairs`.
 *
 * The code takes no steps. The function goes on to copy or compare the whole string, and the steps of that cover the hash too.
 */
import { assert } from '../../base/errors.ts';
import type { Insertion } from './metering.ts';

// The function's locals are: 1 the bytes, 2 their length, 3 an offset and later a string of the chain, 4 the hash.

/** The pinned binary's loop over the samples. */
const SAMPLING = '0340200320066a2d0000200441057420044102766a6a2004732104200320076a220320054b0d000b0b';
/** What follows it, up to where the loop over the chain skips a string of another length. */
const LOOKUP =
  '024020002802102205280200200528020841016b2004714102746a2802002203044003400240200328020c2002470d00';

/** Multilinear hashing: the upper half of a 64-bit sum of products. The factors are random odd numbers, in LEB128. */
const HASH_ALL_BYTES = [
  '2002 411f 4b 0440', // if (length > 31) {
  '2002 2103 0340', // offset = length; do {
  '2003 4110 6b 4100 2003 4110 4b 1b 2103', // offset = offset > 16 ? offset - 16 : 0
  '2001 2003 6a 350000 42 93afd8dfcea1d7bb40 7e', // sum = u32(bytes + offset) * factor
  '2001 2003 6a 350004 42 a586b8f483f291cb1b 7e 7c', // sum += u32(bytes + offset + 4) * factor
  '2001 2003 6a 350008 42 d184eac1c4d8deb83f 7e 7c', // sum += u32(bytes + offset + 8) * factor
  '2001 2003 6a 35000c 42 fdbfd9ffafcce8d523 7e 7c', // sum += u32(bytes + offset + 12) * factor
  '2004 ad 42 f5b78a8ed4eb8fe019 7e 7c', // sum += hash * factor
  '4220 88 a7 2104', // hash = sum >> 32
  '2003 0d00 0b 0b', // } while (offset != 0) }
].join('');

/** `if (string->hash != hash) continue`, because comparing a long common prefix takes up to a step per byte. */
const SKIP_OTHER_HASH = '2003 280208 2004 47 0d00';

export function stringHashInsertions(binary: Uint8Array): Insertion[] {
  const original = bytesOf(SAMPLING + LOOKUP);
  const start = Buffer.from(binary.buffer, binary.byteOffset, binary.length).indexOf(original);
  assert(start >= 0, 'the Lua binary interns strings as the pinned version does');
  return [
    { at: start + bytesOf(SAMPLING).length, code: bytesOf(HASH_ALL_BYTES) },
    { at: start + original.length, code: bytesOf(SKIP_OTHER_HASH) },
  ];
}

function bytesOf(hex: string): Uint8Array {
  return Buffer.from(hex.replaceAll(' ', ''), 'hex');
}
