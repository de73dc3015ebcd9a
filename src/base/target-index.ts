/**
 * Finds the watched keys and prefixes that cover a key. It is a radix tree, so a lookup takes time in proportion to the
 * key's length, however many targets there are, and allocates nothing.
 */
import { DATABASE_PREFIX_BYTES, databaseOf } from './databases.ts';
import { isSystemKey } from './system-keys.ts';

/** A stored key, or a prefix of stored keys. A prefix covers only its own database, and no system key. */
export interface Target {
  /** One character per byte. */
  readonly text: string;
  readonly isPrefix: boolean;
}

/** A map key. */
export function targetId({ text, isPrefix }: Target): string {
  return (isPrefix ? '*' : '=') + text;
}

class Branch<T> {
  /** The bytes between the parent and this branch. */
  label: string;
  /** By the first byte of their labels. */
  children: Map<number, Branch<T>> | undefined;
  ofKey: T[] = [];
  ofPrefix: T[] = [];

  constructor(label: string) {
    this.label = label;
  }

  get isUnused(): boolean {
    return this.ofKey.length + this.ofPrefix.length === 0;
  }

  adopt(child: Branch<T>): Branch<T> {
    this.children ??= new Map();
    this.children.set(child.label.charCodeAt(0), child);
    return child;
  }
}

/** A target has few values: at most one for each member. */
export class TargetIndex<T> {
  readonly #root = new Branch<T>('');
  readonly #found: T[] = [];

  add({ text, isPrefix }: Target, value: T): void {
    let branch = this.#root;
    for (let at = 0; at < text.length; at += branch.label.length) {
      const child = branch.children?.get(text.charCodeAt(at));
      branch =
        child === undefined
          ? branch.adopt(new Branch(text.slice(at)))
          : split(branch, child, commonLength(child.label, text.slice(at)));
    }
    (isPrefix ? branch.ofPrefix : branch.ofKey).push(value);
  }

  /** The pair must have been added. @returns whether the target has other values. */
  delete({ text, isPrefix }: Target, value: T): boolean {
    const path = [this.#root];
    for (let at = 0; at < text.length; at += path.at(-1)!.label.length)
      path.push(path.at(-1)!.children!.get(text.charCodeAt(at))!);
    const values = isPrefix ? path.at(-1)!.ofPrefix : path.at(-1)!.ofKey;
    values.splice(values.indexOf(value), 1);
    for (let i = path.length - 1; i > 0; i--) prune(path[i - 1]!, path[i]!);
    return values.length > 0;
  }

  /** The values of all targets that cover the key `bytes[start, start + length)`. Valid until the next call. */
  covering(bytes: Uint8Array, start = 0, length = bytes.length): readonly T[] {
    const found = this.#found;
    found.length = 0;
    if (isSystemKey(bytes, start, length)) return found;
    const prefixBytesMin = databaseOf(bytes, start, length) === 0 ? 0 : DATABASE_PREFIX_BYTES;
    let branch: Branch<T> | undefined = this.#root;
    for (let at = 0; branch !== undefined; branch = branch.children?.get(bytes[start + at]!)) {
      const { label, ofKey, ofPrefix } = branch;
      if (at + label.length > length) break;
      for (let i = 0; i < label.length; i++) if (label.charCodeAt(i) !== bytes[start + at++]) return found;
      if (at >= prefixBytesMin) for (let i = 0; i < ofPrefix.length; i++) found.push(ofPrefix[i]!);
      if (at < length) continue;
      for (let i = 0; i < ofKey.length; i++) found.push(ofKey[i]!);
      break;
    }
    return found;
  }
}

/** The length of the longest common prefix. */
export function commonLength(a: string, b: string): number {
  let length = 0;
  while (length < a.length && a.charCodeAt(length) === b.charCodeAt(length)) length++;
  return length;
}

/** Returns the branch that ends after this many bytes of the child's label. */
function split<T>(parent: Branch<T>, child: Branch<T>, length: number): Branch<T> {
  if (length === child.label.length) return child;
  const upper = parent.adopt(new Branch(child.label.slice(0, length)));
  child.label = child.label.slice(length);
  upper.adopt(child);
  return upper;
}

/** Removes a branch that neither has values nor forks. */
function prune<T>(parent: Branch<T>, branch: Branch<T>): void {
  if (!branch.isUnused || (branch.children?.size ?? 0) > 1) return;
  const [only] = branch.children?.values() ?? [];
  if (only === undefined) parent.children!.delete(branch.label.charCodeAt(0));
  else {
    only.label = branch.label + only.label;
    parent.adopt(only);
  }
}
