/** A user as it is stored, and the encoding of all users in one record (`storage/FORMAT.md`). */
import { definite } from '../../base/errors.ts';
import { decodeBody, encodeBody } from '../../wire/body.ts';
import * as s from '../../wire/schema.ts';
import { type KeyAccess, READ, READ_WRITE } from './key-access.ts';

export interface KeyRule {
  /** A glob, one character per byte. */
  readonly pattern: string;
  readonly access: KeyAccess;
}

export interface User {
  readonly name: string;
  /** Random, and kept for the user's lifetime. It also tells the user apart from an earlier one of the same name. */
  readonly salt: Uint8Array;
  /** The base-2 logarithm of scrypt's N. */
  readonly cost: number;
  readonly isEnabled: boolean;
  /** The `nopass` rule: any password is accepted. */
  readonly acceptsAnyPassword: boolean;
  /** scrypt of the SHA-256 of each password. The inner hash lets Redis's `#hash` rule add a password. */
  readonly passwords: readonly Uint8Array[];
  readonly keys: readonly KeyRule[];
  /** Globs for pub/sub channels, one character per byte. */
  readonly channels: readonly string[];
  /** Rules such as `+@read` and `-keys`. The last one that matches decides; by default a command is denied. */
  readonly commands: readonly string[];
}

export type Users = ReadonlyMap<string, User>;

const FORMAT = 1;
/** Bounds the memory of one hash at 256 MiB. */
const COST_MAX = 18;
const NAME_PATTERN = /^[^\s\p{C}:\ufffd]{1,64}$/u;

const USER: s.Schema<User> = s.map({
  name: s.string,
  salt: s.bytes,
  cost: s.integer(1, COST_MAX),
  isEnabled: s.fallback(s.boolean, false),
  acceptsAnyPassword: s.fallback(s.boolean, false),
  passwords: s.array(s.bytes),
  keys: s.array(s.map({ pattern: s.string, access: s.integer(READ, READ_WRITE) as s.Schema<KeyAccess> })),
  channels: s.array(s.string),
  commands: s.array(s.string),
});
const USERS = s.map({ format: s.integer(FORMAT, FORMAT), users: s.array(USER) });

/** Why `name` cannot be a user's name; undefined if it can. HTTP credentials separate the name with a colon. */
export function userNameProblem(name: string): string | undefined {
  if (NAME_PATTERN.test(name)) return undefined;
  return 'a user name must be 1 to 64 characters of UTF-8, without spaces, colons or control characters';
}

export function encodeUsers(users: Users): Uint8Array {
  return encodeBody({ format: FORMAT, users: [...users.values()] });
}

/** @throws KvError `INTERNAL` if the record is not in this version's format. */
export function decodeUsers(bytes: Uint8Array): Users {
  const stored = s.parse(USERS, decodeBody(bytes));
  if (stored === undefined) throw definite('INTERNAL', 'the stored users are in an unknown format');
  return new Map(stored.users.map((user) => [user.name, user]));
}
