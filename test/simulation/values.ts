/**
 * The values that a run writes. Each is written once, so that a read says which write it saw. A large one is known by a
 * short name that says how long it is; histories and transcripts hold the names only.
 */
import type { Answer } from '../support/frame-client.ts';

const LARGE = /^v\d+x(\d+)$/;
/** Characters of a damaged value that are shown. */
const SHOWN_MAX = 32;

export class Values {
  #next = 0;

  /** @param bytes how long the value is; 0: as short as its name. */
  next(bytes = 0): string {
    return `v${this.#next++}${bytes === 0 ? '' : `x${bytes}`}`;
  }
}

/** The value of a name. */
export function valueNamed(name: string): string {
  const [, bytes] = LARGE.exec(name) ?? [];
  return bytes === undefined ? name : `${name} `.repeat(Math.ceil(Number(bytes) / (name.length + 1)));
}

/** The name of a value. One that is not as it was written gets a name that no client has written. */
export function nameOf(value: string): string {
  const nameLength = value.indexOf(' ');
  if (nameLength < 0) return value;
  const name = value.slice(0, nameLength);
  return valueNamed(name) === value ? name : `${name.slice(0, SHOWN_MAX)}…, damaged, ${value.length} bytes,`;
}

/** An answer with the name in the place of the value. */
export function named(answer: Answer): Answer {
  return answer.kind === 'value' ? { ...answer, value: nameOf(answer.value) } : answer;
}
