/** A situation in which an application has built up a backlog, and the helpers that write and check its data. */
import assert from 'node:assert/strict';
import type { Address } from '../../../src/ports/network.ts';
import type { Host } from '../../harness/host.ts';
import { connectIoredis, type Redis } from '../../protocols/ioredis.ts';

/** Keeps each write of a setup small, so that it takes the ordinary path on every build. */
const BYTES_PER_WRITE = 256 * 1024;
const WORDS_PER_WRITE = 4000;
/** The caller limits the time of a whole situation. */
const COMMAND_TIMEOUT_MS = 24 * 3_600_000;

export interface Scene {
  /** Part of every key, so that situations can share a store. */
  readonly name: string;
  readonly size: number;
  readonly address: Address;
  readonly redis: Redis;
  /** Closes the situation's clients at the end of its scope. */
  readonly host: Host;
}

/** @throws if the reply or the stored data is wrong. */
export type Check = () => Promise<void> | void;
/** The work to measure. It is sent once, so it fails at the first error that the store returns. */
export type Step = () => Promise<Check>;

export interface Situation {
  readonly fullSize: number;
  /** For the help, after the size. */
  readonly summary: string;
  prepare(scene: Scene): Promise<Step>;
}

export type Situations = Readonly<Record<string, Situation>>;

export async function openScene(name: string, size: number, address: Address, host: Host): Promise<Scene> {
  return { name, size, address, host, redis: await connectIoredis(address, COMMAND_TIMEOUT_MS, host) };
}

/** Texts of equal length, which sort as their numbers do. */
export function numbered(prefix: string, index: number): string {
  return `${prefix}${`${index}`.padStart(8, '0')}`;
}

/** Builds a collection of `count` elements with few commands. */
export async function fill(
  redis: Redis,
  [command, key]: readonly [command: string, key: string],
  count: number,
  wordsOf: (index: number) => readonly (string | number)[],
): Promise<void> {
  for (let index = 0; index < count;) {
    const words: string[] = [];
    for (let bytes = 0; index < count && bytes < BYTES_PER_WRITE && words.length < WORDS_PER_WRITE; index++)
      for (const word of wordsOf(index).map(String)) {
        words.push(word);
        bytes += word.length;
      }
    await redis.call(command, key, ...words);
  }
}

/** Reports only the first difference, because a diff of a million elements would take minutes. */
export function expectItems(items: unknown, count: number, itemAt: (index: number) => unknown): void {
  assert.ok(Array.isArray(items), 'the reply is not an array');
  expectCount('elements', items.length, count);
  const wrong = items.findIndex((item, index) => item !== itemAt(index));
  assert.ok(wrong < 0, `element ${wrong} is ${`${items[wrong]}`.slice(0, 60)}`);
}

export function expectCount(what: string, actual: unknown, expected: number): void {
  assert.ok(actual === expected, `${what}: ${actual} instead of ${expected}`);
}

export async function expectKeys(redis: Redis, pattern: string, expected: number): Promise<void> {
  expectCount(`keys like ${pattern}`, (await redis.keys(pattern)).length, expected);
}
