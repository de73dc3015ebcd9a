/** Traces a request with a MessagePack body. The body has not been validated, so a name is used only if a table has it. */
import { DATABASE_COUNT } from '../../base/databases.ts';
import type { RequestKind } from '../../base/origin.ts';
import { keyIndexesIn } from '../../collections/key-positions.ts';
import { RequestTrace } from '../../features/load/request-trace.ts';
import { COLLECTION_COMMANDS } from '../../ops/collections/all.ts';
import type { CollectionCommand } from '../../ops/collections/command.ts';
import { accessOf, OPERATION_NAMES, type Operation } from '../../ops/table.ts';
import { arrayField, type Body, isMap } from '../../wire/body.ts';
import type { Frame } from '../../wire/frame.ts';
import {
  BLOCK,
  CHANGE,
  COMMAND,
  DELETE,
  EVAL,
  GET,
  LIST,
  PARTS,
  POST,
  RESTORE,
  SCAN,
  SET,
  TRANSACT,
  typeName,
} from '../../wire/message-type.ts';
import * as s from '../../wire/schema.ts';
import type { RedisHost } from '../redis/host.ts';

const NAME_LENGTH_MAX = 64;
const DATABASE = s.integer(0, DATABASE_COUNT - 1);
const OPERATIONS: ReadonlySet<unknown> = new Set(OPERATION_NAMES);
const KIND_OF_TYPE: ReadonlyMap<number, RequestKind> = new Map([
  [GET, 'get'],
  [SET, 'set'],
  [DELETE, 'delete'],
  [SCAN, 'get'],
  [LIST, 'get'],
  [POST, 'atomic'],
  [RESTORE, 'atomic'],
]);

export function newTrace({ type }: Frame): RequestTrace {
  return new RequestTrace(typeName(type).toLowerCase(), KIND_OF_TYPE.get(type) ?? 'other');
}

export function traceBody(trace: RequestTrace, host: RedisHost, frame: Frame, body: Body): void {
  const { type } = frame;
  if (type === CHANGE) traceChange(trace.setKey(0, frame.key()), body);
  else if (type === COMMAND || type === BLOCK) traceCommand(trace, body);
  else if (type === EVAL) traceScript(trace, host, body);
  else if (type === TRANSACT) traceTransaction(trace, body);
  else if (type === PARTS && body.step === 'open') trace.setKey(0, frame.key()).kind = 'get';
  else if (type === PARTS && body.step === 'commit') trace.kind = 'atomic';
}

function traceChange(trace: RequestTrace, body: Body): void {
  trace.operation = OPERATIONS.has(body.op) ? String(body.op).toLowerCase() : commandIn(body)?.name;
  trace.kind = body.op === 'set' || body.op === 'delete' ? body.op : isRead(body) ? 'get' : 'atomic';
}

function traceCommand(trace: RequestTrace, body: Body): void {
  const command = commandIn(body);
  const args = arrayField(body, 'args') ?? [];
  if (command === undefined || !args.every((arg) => arg instanceof Uint8Array)) return;
  trace.operation = command.name;
  trace.kind = command.access === 'read' ? 'get' : 'atomic';
  const indexes = command.keys === undefined ? [0] : keyIndexesIn(command.keys, args);
  trace.setKeys(0, indexes.length, (i) => args[indexes[i]!]);
}

function traceScript(trace: RequestTrace, host: RedisHost, body: Body): void {
  const keys = arrayField(body, 'keys') ?? [];
  trace.kind = body.readOnly === true ? 'get' : 'atomic';
  trace.script = body.source instanceof Uint8Array ? host.scripts.shaOf(body.source) : nameIn(body.sha);
  trace.setKeys(s.parse(DATABASE, body.db) ?? 0, keys.length, (i) => keys[i]);
}

/** A reservation reads and writes nothing, and a preview only reads. */
function traceTransaction(trace: RequestTrace, body: Body): void {
  if (body.reserve !== undefined) return;
  const operations = arrayField(body, 'operations') ?? [];
  const steps = arrayField(body, 'preview') ?? operations.concat(arrayField(body, 'conditions') ?? []);
  trace.kind = operations.every((step) => isMap(step) && isRead(step)) ? 'get' : 'atomic';
  trace.setKeys(0, steps.length, (i) => (steps[i] as Body | null | undefined)?.key);
}

function isRead(step: Body): boolean {
  return (OPERATIONS.has(step.op) ? accessOf(step as Operation) : commandIn(step)?.access) === 'read';
}

export function commandIn({ command }: Body): CollectionCommand | undefined {
  return COLLECTION_COMMANDS.get(nameIn(command)?.toLowerCase() ?? '');
}

function nameIn(field: unknown): string | undefined {
  return typeof field === 'string' && field.length <= NAME_LENGTH_MAX ? field : undefined;
}
