/**
 * Rewrites a WebAssembly binary so that it counts its own work (https://webassembly.github.io/spec/core/binary/).
 *
 * Code can run long only by looping or by calling, so every loop iteration and every function call takes one step from a counter,
 * and traps if none is left. Unlike Lua's instruction hook, this also covers the C code of patterns, sorting, the parser and the
 * garbage collector. The rewritten module also bounds the depth of its calls, and records how far its C stack has grown.
 */
import { copyRange, latin1Bytes } from '../../base/bytes.ts';
import { assert } from '../../base/errors.ts';
import type { WasmGlobal } from './web-assembly.ts';

/** The exports that {@link addMetering} adds. */
export interface MeterExports {
  /** Negative after the module has trapped for lack of steps. */
  readonly stepsLeft: WasmGlobal;
  /** How many more calls may nest. Negative after the module has trapped for lack of them. */
  readonly callsLeft: WasmGlobal;
  /** The lowest value of the C stack pointer since this was last set. */
  readonly stackLow: WasmGlobal;
}

/** In the order of their indexes. */
const METERS = ['stepsLeft', 'callsLeft', 'stackLow'] as const satisfies readonly (keyof MeterExports)[];

const HEADER_BYTES = 8;
const SECTION = { global: 6, export: 7, code: 10 } as const;
const EXPORT_GLOBAL = 3;
const I32 = 0x7f;
const MUTABLE = 1;
const NO_RESULT = 0x40;
/** LLVM keeps the C stack pointer in the first global. */
const STACK_POINTER = 0;

const UNREACHABLE = 0x00;
const LOOP = 0x03;
const IF = 0x04;
const END = 0x0b;
const BR_TABLE = 0x0e;
const CALL = 0x10;
const CALL_INDIRECT = 0x11;
const GLOBAL_GET = 0x23;
const GLOBAL_SET = 0x24;
const I32_CONST = 0x41;
const F32_CONST = 0x43;
const F64_CONST = 0x44;
const I32_LT_S = 0x48;
const I32_ADD = 0x6a;
const I32_SUB = 0x6b;

/** How many LEB128 operands follow each opcode. Opcodes with a prefix are missing: bulk memory operations would not be metered. */
const OPERAND_COUNTS = operandCounts([
  [0x00, 0x01, 0], // unreachable, nop
  [0x02, 0x04, 1], // block, loop, if
  [0x05, 0x05, 0], // else
  [0x0b, 0x0b, 0], // end
  [0x0c, 0x0d, 1], // br, br_if
  [0x0f, 0x0f, 0], // return
  [0x10, 0x10, 1], // call
  [0x11, 0x11, 2], // call_indirect
  [0x1a, 0x1b, 0], // drop, select
  [0x20, 0x24, 1], // locals and globals
  [0x28, 0x3e, 2], // loads and stores
  [0x3f, 0x42, 1], // memory.size, memory.grow, integer constants
  [0x45, 0xc4, 0], // arithmetic and conversions
]);

function operandCounts(ranges: readonly [first: number, last: number, count: number][]): Int8Array {
  const counts = new Int8Array(256).fill(-1);
  for (const [first, last, count] of ranges) counts.fill(count, first, last + 1);
  return counts;
}

/** The code to insert. */
interface Probes {
  readonly takeStep: Uint8Array;
  readonly enterCall: Uint8Array;
  readonly leaveCall: Uint8Array;
  readonly trackStack: Uint8Array;
}

/** Instructions to insert at an offset. */
export interface Insertion {
  readonly at: number;
  readonly code: Uint8Array;
}

/**
 * @param binary a module that imports no globals.
 * @param unmetered further code for its functions, at offsets in `binary`.
 */
export function addMetering(binary: Uint8Array, unmetered: readonly Insertion[]): Uint8Array {
  const reader = new Reader(binary);
  const parts = [reader.take(HEADER_BYTES)];
  // The new globals follow the module's own, and the global section precedes the two that refer to them.
  let firstMeter = 0;
  while (!reader.isDone) {
    const id = reader.byte();
    let content = reader.take(reader.unsigned());
    if (id === SECTION.global) {
      firstMeter = new Reader(content).unsigned();
      const global = [I32, MUTABLE, I32_CONST, 0, END];
      content = appended(
        content,
        METERS.map(() => global),
      );
    } else if (id === SECTION.export) {
      content = appended(
        content,
        METERS.map((name, i) => exported(name, firstMeter + i)),
      );
    } else if (id === SECTION.code) {
      const probes = probesFor(firstMeter, firstMeter + 1, firstMeter + 2);
      content = meteredCode(content, probes, within(unmetered, reader.at - content.length, reader.at));
    }
    parts.push(Uint8Array.of(id, ...leb128(content.length)), content);
  }
  return Buffer.concat(parts);
}

function probesFor(stepsLeft: number, callsLeft: number, stackLow: number): Probes {
  const get = (global: number) => [GLOBAL_GET, ...leb128(global)];
  const set = (global: number) => [GLOBAL_SET, ...leb128(global)];
  const ifLess = (operands: number[], then: number[]) => [...operands, I32_LT_S, IF, NO_RESULT, ...then, END];
  const byOne = (global: number, operator: number) => [
    ...get(global),
    I32_CONST,
    1,
    operator,
    ...set(global),
  ];
  const take = (global: number) => [
    ...byOne(global, I32_SUB),
    ...ifLess([...get(global), I32_CONST, 0], [UNREACHABLE]),
  ];
  const pointer = get(STACK_POINTER);
  return {
    takeStep: Uint8Array.from(take(stepsLeft)),
    enterCall: Uint8Array.from(take(callsLeft)),
    leaveCall: Uint8Array.from(byOne(callsLeft, I32_ADD)),
    trackStack: Uint8Array.from(ifLess([...pointer, ...get(stackLow)], [...pointer, ...set(stackLow)])),
  };
}

function exported(name: keyof MeterExports, global: number): number[] {
  return [name.length, ...latin1Bytes(name), EXPORT_GLOBAL, ...leb128(global)];
}

/** A section's vector with more entries. */
function appended(vector: Uint8Array, entries: readonly number[][]): Uint8Array {
  const reader = new Reader(vector);
  const count = leb128(reader.unsigned() + entries.length);
  return Buffer.concat([Uint8Array.from(count), vector.subarray(reader.at), Uint8Array.from(entries.flat())]);
}

/** The insertions in a range, at offsets from its start. */
function within(insertions: readonly Insertion[], start: number, end: number): Insertion[] {
  return insertions
    .filter(({ at }) => at >= start && at < end)
    .map(({ at, code }) => ({ at: at - start, code }));
}

function meteredCode(section: Uint8Array, probes: Probes, unmetered: readonly Insertion[]): Uint8Array {
  const reader = new Reader(section);
  const parts: Uint8Array[] = [Uint8Array.from(leb128(reader.unsigned()))];
  while (!reader.isDone) {
    const body = reader.take(reader.unsigned());
    const metered = meteredFunction(body, probes, within(unmetered, reader.at - body.length, reader.at));
    parts.push(Uint8Array.from(leb128(metered.length)), metered);
  }
  return Buffer.concat(parts);
}

function meteredFunction(body: Uint8Array, probes: Probes, unmetered: readonly Insertion[]): Uint8Array {
  const insertions = insertionsFor(body, probes)
    .concat(unmetered)
    .sort((a, b) => a.at - b.at);
  const metered = new Uint8Array(insertions.reduce((sum, { code }) => sum + code.length, body.length));
  let copied = 0;
  let added = 0;
  for (const { at, code } of insertions) {
    copyRange(metered, copied + added, body, copied, at - copied);
    metered.set(code, at + added);
    copied = at;
    added += code.length;
  }
  metered.set(body.subarray(copied), copied + added);
  return metered;
}

/** The probes that a function needs, in the order of their offsets in its body. */
function insertionsFor(body: Uint8Array, probes: Probes): Insertion[] {
  const reader = new Reader(body);
  // Each declaration of locals is a count and a type.
  reader.skipNumbers(2 * reader.unsigned());
  const insertions = [{ at: reader.at, code: probes.takeStep }];
  while (reader.at < body.length) {
    const start = reader.at++;
    const opcode = body[start]!;
    if (OPERAND_COUNTS[opcode] === 0) continue;
    skipOperands(reader, opcode);
    const { at } = reader;
    if (opcode === CALL || opcode === CALL_INDIRECT)
      insertions.push({ at: start, code: probes.enterCall }, { at, code: probes.leaveCall });
    else if (opcode === LOOP) insertions.push({ at, code: probes.takeStep });
    else if (opcode === GLOBAL_SET && body[start + 1] === STACK_POINTER)
      insertions.push({ at, code: probes.trackStack });
  }
  return insertions;
}

function skipOperands(reader: Reader, opcode: number): void {
  const count = OPERAND_COUNTS[opcode]!;
  if (count >= 0) reader.skipNumbers(count);
  else if (opcode === BR_TABLE) reader.skipNumbers(reader.unsigned() + 1);
  else if (opcode === F32_CONST) reader.at += 4;
  else if (opcode === F64_CONST) reader.at += 8;
  else assert(false, `the Lua binary has the opcode ${opcode}, which cannot be metered`);
}

function leb128(value: number): number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...leb128(value >>> 7)];
}

class Reader {
  at = 0;
  readonly #bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get isDone(): boolean {
    return this.at >= this.#bytes.length;
  }

  byte(): number {
    return this.#bytes[this.at++]!;
  }

  unsigned(): number {
    const byte = this.byte();
    return byte >= 0x80 ? (byte & 0x7f) + 0x80 * this.unsigned() : byte;
  }

  skipNumbers(count: number): void {
    for (let left = count; left > 0;) if (!(this.#bytes[this.at++]! >= 0x80)) left--;
  }

  take(length: number): Uint8Array {
    this.at += length;
    return this.#bytes.subarray(this.at - length, this.at);
  }
}
