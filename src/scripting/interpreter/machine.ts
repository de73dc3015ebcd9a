/**
 * The WebAssembly instance that runs Lua: its imports, its budget of steps and memory, and images of its state.
 *
 * All of the interpreter's state is in its linear memory. Restoring an image therefore undoes everything that a script did, even
 * if the script was interrupted at an arbitrary instruction.
 */
import { assert } from '../../base/errors.ts';
import { SCRIPT_MEMORY_BYTES_MAX, SCRIPT_STEPS_MAX, ScriptLimitError } from '../limits.ts';
import { type CApi, cApiOf } from './c-api.ts';
import { addMetering, type MeterExports } from './metering.ts';
import { stringHashInsertions } from './string-hash.ts';
import {
  PAGE_BYTES,
  toWasmFunction,
  type WasmFunction,
  type WasmImports,
  type WasmMemory,
  type WasmModule,
  type WasmTable,
  wasm,
} from './web-assembly.ts';

/** The memory holds the static data, the C stack and the heap, in this order. Between calls the stack is empty. */
export interface Image {
  readonly staticData: Uint8Array;
  readonly heap: Uint8Array;
}

/** The largest heap of an image. It fits into the memory of a new instance. */
export const IMAGE_HEAP_BYTES_MAX = 4 * 1024 * 1024;

/** Where the pinned binary keeps the end of its heap: the variable of `sbrk`, which never decreases. */
const HEAP_END_ADDRESS = 26556;
/** A function that calls no other may use this much stack without moving the stack pointer. */
const RED_ZONE_BYTES = 128;
/** How deeply C functions may nest. Lua's own limits stay below it, except in patterns, and Node's stack has room for it. */
const C_CALLS_MAX = 3000;
/** A memory cannot shrink, so an instance that has grown is replaced after this many runs that did not need the space. */
const SMALL_RUNS_BEFORE_SHRINKING = 100;

/** The host's steps are passed to the instance in batches, because accessing its counter is slow. */
const STEPS_PER_BATCH = 10_000;
const COPIED_BYTES_PER_STEP = 16;
const PROTECTED_CALL_STEPS = 50;
const LONGJMP_STEPS = 1000;
/** An exception costs far more to pass through a call than a return does. */
const UNWOUND_CALL_STEPS = 200;

const COUNTER_MAX = 2 ** 31 - 1;
const ENOSYS = 52;

/** Thrown for C's `longjmp`. It is no Error, which would capture a stack trace. */
const LONGJMP = Symbol('longjmp');

interface Exports extends MeterExports {
  readonly memory: WasmMemory;
  readonly __indirect_function_table: WasmTable;
}

export class Machine {
  api!: CApi;
  /** Views of the memory. Any call that allocates may replace them. */
  bytes!: Buffer;
  words!: Uint32Array;

  readonly #module: WasmModule;
  #exports!: Exports;
  /** The entries that were added to the function table. */
  readonly #added: WasmFunction[] = [];
  /** A cache of the function table, which is slow to read. */
  #functions: WasmFunction[] = [];
  #staticEnd = 0;
  #heapStart = 0;
  #initialBytes = 0;
  #smallRuns = 0;
  #unpaidSteps = 0;
  #stepsMax = SCRIPT_STEPS_MAX;

  constructor(binary: Uint8Array) {
    this.#module = new wasm.Module(addMetering(binary, stringHashInsertions(binary)));
    this.#instantiate();
  }

  /** The steps taken since {@link resetSteps}. */
  get steps(): number {
    return this.#stepsMax - Math.max(0, this.#exports.stepsLeft.value - Math.floor(this.#unpaidSteps));
  }

  get heapBytes(): number {
    return this.#heapEnd - this.#heapStart;
  }

  get #heapEnd(): number {
    return this.words[HEAP_END_ADDRESS / 4]!;
  }

  resetSteps(stepsMax = SCRIPT_STEPS_MAX): void {
    this.#stepsMax = Math.min(stepsMax, COUNTER_MAX);
    this.#exports.stepsLeft.value = this.#stepsMax;
    this.#unpaidSteps = 0;
  }

  /** Raises the limit, as far as the counter has room now. */
  allow(stepsMax: number): void {
    if (stepsMax <= this.#stepsMax) return;
    const { stepsLeft } = this.#exports;
    const added = Math.min(stepsMax - this.#stepsMax, COUNTER_MAX - stepsLeft.value);
    stepsLeft.value += added;
    this.#stepsMax += added;
  }

  /**
   * Counts work that the host is about to do for the script.
   * @throws ScriptLimitError
   */
  charge(steps: number): void {
    // An amount that was read from corrupted memory must not refund steps.
    if (steps > 0) this.#unpaidSteps += steps;
    if (this.#unpaidSteps < STEPS_PER_BATCH) return;
    const left = this.#exports.stepsLeft.value - Math.floor(this.#unpaidSteps);
    if (left < 0) throw new ScriptLimitError('steps');
    this.#exports.stepsLeft.value = left;
    this.#unpaidSteps = 0;
  }

  /** Like {@link charge}, for copying bytes into or within the memory. */
  chargeCopy(bytes: number): void {
    this.charge(bytes / COPIED_BYTES_PER_STEP);
  }

  /** @throws ScriptLimitError */
  allocate(bytes: number): number {
    const pointer = bytes < SCRIPT_MEMORY_BYTES_MAX ? this.api.malloc(bytes) : 0;
    if (pointer === 0) throw new ScriptLimitError('memory');
    return pointer;
  }

  /** Returns a C function pointer for `f`, which outlives the instance and so must not refer to its exports. */
  addFunction(f: (argument: number) => number): number {
    const added = toWasmFunction(f);
    this.#added.push(added);
    return this.#exports.__indirect_function_table.grow(1, added);
  }

  /** The function behind a C function pointer. */
  functionAt(pointer: number): WasmFunction {
    this.#functions[pointer] ??= this.#exports.__indirect_function_table.get(pointer);
    return this.#functions[pointer];
  }

  takeImage(): Image {
    const copy = (start: number, end: number) => new Uint8Array(this.bytes.subarray(start, end));
    return { staticData: copy(0, this.#staticEnd), heap: copy(this.#heapStart, this.#heapEnd) };
  }

  /** Also erases the rest of the used memory, so that not even a memory bug in Lua can reveal the data of an earlier run. */
  restore({ staticData, heap }: Image): void {
    this.#shrinkIfUnused();
    const { bytes } = this;
    const { stackLow, callsLeft } = this.#exports;
    const erase = Uint8Array.prototype.fill;
    erase.call(bytes, 0, Math.max(0, stackLow.value - RED_ZONE_BYTES), this.#heapStart);
    erase.call(bytes, 0, this.#heapStart + heap.length, this.#heapEnd);
    bytes.set(staticData);
    bytes.set(heap, this.#heapStart);
    stackLow.value = this.#heapStart;
    callsLeft.value = C_CALLS_MAX;
    // The call needs a step, which does not count as work.
    this.resetSteps();
    this.api.stackRestore(this.#heapStart);
    this.resetSteps();
  }

  /** The limit that an exception out of the instance stands for; undefined if the exception is a bug of the host. */
  limitOf(error: unknown): ScriptLimitError | undefined {
    if (error instanceof ScriptLimitError) return error;
    if (error instanceof RangeError && /call stack/.test(error.message))
      return new ScriptLimitError('stack', error);
    if (!(error instanceof wasm.RuntimeError)) return undefined;
    if (this.#exports.callsLeft.value < 0) return new ScriptLimitError('stack', error);
    return new ScriptLimitError(this.#exports.stepsLeft.value < 0 ? 'steps' : 'crash', error);
  }

  #shrinkIfUnused(): void {
    if (this.bytes.length === this.#initialBytes) return;
    this.#smallRuns = this.#heapEnd > this.#initialBytes ? 0 : this.#smallRuns + 1;
    if (this.#smallRuns >= SMALL_RUNS_BEFORE_SHRINKING) this.#instantiate();
  }

  #instantiate(): void {
    const { exports } = new wasm.Instance(this.#module, this.#imports());
    this.#exports = exports as unknown as Exports;
    this.api = cApiOf(exports);
    this.#functions = [];
    for (const added of this.#added) this.#exports.__indirect_function_table.grow(1, added);
    this.#viewMemory();
    this.resetSteps();
    this.#exports.callsLeft.value = C_CALLS_MAX;
    this.api.emscripten_stack_init();
    this.#staticEnd = this.api.emscripten_stack_get_end();
    this.#heapStart = this.api.emscripten_stack_get_base();
    this.#initialBytes = this.bytes.length;
    this.#exports.stackLow.value = this.#heapStart;
    assert(this.#heapEnd === this.#heapStart, 'the Lua binary is that of the pinned version');
    this.api.__wasm_call_ctors();
  }

  /** Only four imports work. The others would reach files, processes and clocks, and no open library calls them. */
  #imports(): WasmImports {
    const imports: WasmImports = {};
    for (const { module, name } of wasm.Module.imports(this.#module)) {
      imports[module] ??= {};
      imports[module][name] = () => {
        throw new ScriptLimitError('crash', `Lua called ${name}`);
      };
    }
    imports.env = {
      ...imports.env,
      invoke_vii: (pointer, a, b) => this.#callCatchingLongjmp(pointer, a, b),
      _emscripten_throw_longjmp: () => {
        throw LONGJMP;
      },
      emscripten_memcpy_js: (target, source, length) => {
        this.chargeCopy(length >>> 0);
        this.bytes.copyWithin(target, source, source + length);
      },
      emscripten_resize_heap: (bytes) => this.#grow(bytes >>> 0),
    };
    // The C library asks for the environment when it starts.
    imports.wasi_snapshot_preview1!.environ_sizes_get = () => ENOSYS;
    return imports;
  }

  /** Emscripten's `setjmp`, on which Lua's protected calls are built. Every other exception passes through. */
  #callCatchingLongjmp(pointer: number, a: number, b: number): void {
    this.charge(PROTECTED_CALL_STEPS);
    const stack = this.api.stackSave();
    const { callsLeft } = this.#exports;
    const calls = callsLeft.value;
    try {
      this.functionAt(pointer)(a, b);
    } catch (error) {
      if (error !== LONGJMP) throw error;
      this.charge(LONGJMP_STEPS + UNWOUND_CALL_STEPS * (calls - callsLeft.value));
      callsLeft.value = calls;
      this.api.stackRestore(stack);
      this.api.setThrew(1, 0);
    }
  }

  #grow(neededBytes: number): 1 {
    if (neededBytes > SCRIPT_MEMORY_BYTES_MAX) throw new ScriptLimitError('memory');
    // Pages cost nothing until they are written.
    this.#exports.memory.grow((SCRIPT_MEMORY_BYTES_MAX - this.bytes.length) / PAGE_BYTES);
    this.#viewMemory();
    return 1;
  }

  #viewMemory(): void {
    this.bytes = Buffer.from(this.#exports.memory.buffer);
    this.words = new Uint32Array(this.#exports.memory.buffer);
  }
}
