/**
 * Counts the heap bytes that the product allocates, through V8's sampling profiler with a sample at every word. The contents of
 * large typed arrays are outside the heap, and are not counted.
 *
 * Importing this file turns off the optimizing compilers, which remove allocations at unpredictable moments.
 */
import { Session } from 'node:inspector/promises';
import { setFlagsFromString } from 'node:v8';

interface Call {
  readonly id: number;
  readonly callFrame: { readonly url: string };
  readonly children: readonly Call[];
}

/** Node's own types lack the samples. */
interface Profile {
  readonly head: Call;
  readonly samples: readonly { readonly nodeId: number; readonly size: number }[];
}

/** Object sizes differ between versions of V8. */
export const IS_HEAP_COMPARABLE = process.versions.node.startsWith('26.');
export const HEAP_TOLERANCE = 0.05;

/** Unoptimized code boxes every large or fractional number, which optimized code mostly avoids. They are not counted. */
const BOXED_NUMBER_BYTES = 16;
const PRODUCT = new URL('../../src/', import.meta.url).href;
const SAMPLING = {
  samplingInterval: 8,
  includeObjectsCollectedByMajorGC: true,
  includeObjectsCollectedByMinorGC: true,
};

setFlagsFromString('--max-optimized-bytecode-size=0');
setFlagsFromString('--no-flush-bytecode');
setFlagsFromString('--sampling-heap-profiler-suppress-randomness');
const session = new Session();
session.connect();

/** @param file a path in the product. With it, only the calls below that file's functions count. */
export async function bytesAllocatedBy(work: () => Promise<void>, file = ''): Promise<number> {
  await session.post('HeapProfiler.startSampling', SAMPLING);
  await work();
  const { profile } = await session.post('HeapProfiler.stopSampling');
  const { head, samples } = profile as unknown as Profile;
  const ids = new Set(callsIn(head, PRODUCT + file).flatMap((call) => productCalls(call, false)));
  return samples
    .filter(({ nodeId, size }) => ids.has(nodeId) && size > BOXED_NUMBER_BYTES)
    .reduce((sum, { size }) => sum + size, 0);
}

/** The outermost calls of the functions whose URL has this prefix. */
function callsIn(call: Call, prefix: string): Call[] {
  if (call.callFrame.url.startsWith(prefix)) return [call];
  return call.children.flatMap((child) => callsIn(child, prefix));
}

/** The ids of the product's calls, and of the built-in functions that they call. */
function productCalls({ id, callFrame: { url }, children }: Call, isCallerProduct: boolean): number[] {
  const isProduct = url.startsWith('file:') ? url.startsWith(PRODUCT) : isCallerProduct;
  return [...(isProduct ? [id] : []), ...children.flatMap((child) => productCalls(child, isProduct))];
}
