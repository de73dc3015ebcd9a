/** A user as it is stored, and the encoding of all users in one record (`storage/FORMAT.md`). */
import { definite } from '../../base/errors.js';
import {
  arrayField,
  type Body,
  bytesField,
  decodeBody,
  encodeBody,
  integerField,
  mapField,
  stringField,
} from '../../wire/body.js';
import { type KeyAccess, READ, READ_WRITE } from './key-access.js';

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
  const body = decodeBody(bytes);
  const items = required(body?.format === FORMAT ? arrayField(body, 'users') : undefined);
  const users = items.map((item) => parseUser(required(mapField({ item }, 'item'))));
  return new Map(users.map((user) => [user.name, user]));
}

function parseUser(body: Body): User {
  const list = <T>(name: string, parse: (holder: Body, name: string) => T | undefined): T[] =>
    required(arrayField(body, name)).map((item) => required(parse({ item }, 'item')));
  return {
    name: required(stringField(body, 'name')),
    salt: required(bytesField(body, 'salt')),
    cost: required(integerField(body, 'cost', 1, COST_MAX)),
    isEnabled: body.isEnabled === true,
    acceptsAnyPassword: body.acceptsAnyPassword === true,
    passwords: list('passwords', bytesField),
    keys: list('keys', mapField).map((rule) => ({
      pattern: required(stringField(rule, 'pattern')),
      access: required(integerField(rule, 'access', READ, READ_WRITE)) as KeyAccess,
    })),
    channels: list('channels', stringField),
    commands: list('commands', stringField),
  };
}

function required<T>(value: T | undefined): T {
  if (value === undefined) throw definite('INTERNAL', 'the stored users are in an unknown format');
  return value;
}
