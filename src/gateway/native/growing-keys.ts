/** The stored keys to which a native request may add data. Its body has not been validated. */
import { DATABASE_COUNT, storedKey } from '../../base/databases.ts';
import { keyIndexesIn } from '../../collections/key-positions.ts';
import { mayGrow } from '../../ops/table.ts';
import { arrayField, type Body, frameBody, integerField, isMap } from '../../wire/body.ts';
import type { Frame } from '../../wire/frame.ts';
import { CHANGE, COMMAND, DELETE, EVAL, GET, SET } from '../../wire/message-type.ts';
import { keyIndexes } from '../redis/catalog/command.ts';
import { findOnKeys, needsRedisGateway } from './redis-command.ts';
import { commandIn } from './request-trace.ts';

const isBytes = (value: unknown): value is Uint8Array => value instanceof Uint8Array;

export function growingKeys(frame: Frame): Uint8Array[] {
  const { type } = frame;
  if (type === SET) return [frame.key()];
  const body = type === GET || type === DELETE ? undefined : frameBody(frame);
  if (body === undefined) return [];
  if (type === CHANGE) return keysOfStep(body, frame.key());
  if (type === COMMAND) return keysOfStep(body, undefined);
  if (type === EVAL) return keysOfScript(body);
  return (arrayField(body, 'operations') ?? []).filter(isMap).flatMap((step) => keysOfStep(step, step.key));
}

function keysOfStep(step: Body, key: unknown): Uint8Array[] {
  if (needsRedisGateway(step.command)) return keysOfRedisCommand(step, key);
  const command = commandIn(step);
  if (!mayGrow(step.op) && command?.grows !== true) return [];
  if (isBytes(key)) return [key];
  const args = (arrayField(step, 'args') ?? []).filter(isBytes);
  const indexes = command?.keys === undefined ? [0] : keyIndexesIn(command.keys, args);
  return indexes.map((i) => args[i]).filter(isBytes);
}

function keysOfRedisCommand(step: Body, key: unknown): Uint8Array[] {
  const found = findOnKeys({
    command: String(step.command),
    args: (arrayField(step, 'args') ?? []).filter(isBytes),
  });
  if (found === undefined) return [];
  const { command, args } = found;
  const mayWrite = command.group === 'scripting' && !command.flags.includes('readonly');
  if (!mayWrite && !command.flags.includes('denyoom')) return [];
  if (isBytes(key)) return [key];
  const database = integerField(step, 'db', 0, DATABASE_COUNT - 1) ?? 0;
  return keyIndexes(command, args)
    .filter((i) => i < args.count)
    .map((i) => storedKey(database, args.copy(i)));
}

function keysOfScript(body: Body): Uint8Array[] {
  if (body.readOnly === true) return [];
  const database = integerField(body, 'db', 0, DATABASE_COUNT - 1) ?? 0;
  return (arrayField(body, 'keys') ?? []).filter(isBytes).map((key) => storedKey(database, key));
}
