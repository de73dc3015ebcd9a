/** Fills collections, and measures each workload on them. */
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import type { CollectionType } from '../../../src/collections/collection.ts';
import { textOf } from '../../protocols/batch-connection.ts';
import { type Costs, costsOf, interleaved, type Load, measure, type Route, type Timing } from './meter.ts';
import { scattered, WORKLOADS, type Workload } from './workloads.ts';

const ELEMENTS_PER_FILL = 10_000;
const PIPELINED_FILL_MAX = 100_000;
const HASH = WORKLOADS[0]!;

/** Chooses the server for a key. */
export type Router = (key: string) => Promise<Route>;

export interface LoadSettings extends Timing {
  readonly sizes: readonly number[];
  readonly sustainS: number;
  readonly appendBytes: number;
  readonly seed: number;
}

export interface CollectionCosts {
  readonly type: CollectionType;
  readonly elements: number;
  readonly bytes: number;
  readonly read: Costs;
  readonly otherReads: readonly Costs[];
  readonly write: Costs;
}

/** @param routers of one store, which share its collections. @returns for each router, the costs at each size. */
export async function measureType(
  workload: Workload,
  routers: readonly Router[],
  settings: LoadSettings,
): Promise<CollectionCosts[][]> {
  const random = new SeededRandom(settings.seed);
  const collections: { key: string; size: number; routes: Route[]; bytes: number; turn: number }[] = [];
  for (const size of settings.sizes) {
    const key = `${workload.type}:${size}`;
    const routes = await Promise.all(routers.map((router) => router(key)));
    collections.push({ key, size, routes, bytes: await fill(routes[0]!, workload, key, size), turn: 0 });
  }
  // Reads come first, because they expect the elements of the fill.
  const reads = routers.map((): Costs[][] => []);
  for (const [at, results] of reads.entries())
    for (const read of [workload.read, ...workload.otherReads]) {
      const loads = collections.map(
        ({ key, size, routes }): Load => ({
          route: routes[at]!,
          kind: 'read',
          next: () => read(key, random.below(size), size),
        }),
      );
      results.push(await costsOf(loads[0]!.next().args[0]!, loads, settings));
    }
  const costs: CollectionCosts[][] = [];
  for (const [at, [read, ...others]] of reads.entries()) {
    const loads = collections.map(
      (each): Load => ({
        route: each.routes[at]!,
        kind: 'write',
        next: () => workload.write(each.key, random.below(each.size), each.turn++, each.size),
      }),
    );
    const writes = await costsOf(workload.add, loads, settings);
    costs.push(
      collections.map(({ size, bytes }, i) => ({
        type: workload.type,
        elements: size,
        bytes,
        read: read![i]!,
        otherReads: others.map((other) => other[i]!),
        write: writes[i]!,
      })),
    );
  }
  return costs;
}

/** Fills hashes with one HSET per field, and rewrites the largest for long enough to include sweeps and merges. */
export async function measureHashLoads(router: Router, { sizes, depth, sustainS }: LoadSettings) {
  const largest = Math.max(...sizes);
  const commands = Math.min(PIPELINED_FILL_MAX, largest);
  const results = [];
  for (const order of ['ascending', 'scattered']) {
    let i = 0;
    const next = () => ({
      args: ['HSET', order, ...HASH.element(order === 'ascending' ? i++ : scattered(i++, commands))],
      expected: '1',
    });
    const cost = await measure({ route: await router(order), kind: 'write', next }, depth, { commands });
    results.push({ load: `${commands} new fields, ${order}`, ...cost });
  }
  if (sustainS > 0) {
    const route = await router('sustained');
    await fill(route, HASH, 'sustained', largest);
    let turn = 0;
    const next = () => HASH.write('sustained', scattered(turn, largest), turn++, largest);
    const cost = await measure({ route, kind: 'write', next }, depth, { seconds: sustainS });
    results.push({ load: `${sustainS} s among ${largest} fields`, ...cost });
  }
  return results;
}

export async function measureAppends(router: Router, settings: LoadSettings) {
  const route = await router('string');
  let length = settings.appendBytes;
  await route.connection.call(['SET', 'string', 'x'.repeat(length)]);
  const next = () => ({ args: ['APPEND', 'string', 'x'], expected: `${++length}` });
  const [costs] = await costsOf('APPEND', [{ route, kind: 'write', next }], settings);
  const [transaction] = await interleaved([{ route, kind: 'transaction', next }], settings);
  return { ...costs!, transaction: transaction! };
}

/** @returns the collection's size in bytes. */
async function fill(
  { connection }: Route,
  { add, element }: Workload,
  key: string,
  size: number,
): Promise<number> {
  await connection.call(['DEL', key]);
  for (let from = 0; from < size; from += ELEMENTS_PER_FILL) {
    const length = Math.min(ELEMENTS_PER_FILL, size - from);
    await connection.call([add, key, ...Array.from({ length }, (_, i) => element(from + i)).flat()]);
  }
  return Number(textOf(await connection.call(['MEMORY', 'USAGE', key])));
}
