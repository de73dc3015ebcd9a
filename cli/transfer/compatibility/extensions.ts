/** Checks the code that has been loaded into the source: modules and function libraries. */
import { plural } from '../../../src/base/quantity.ts';
import type { Cluster } from './cluster.ts';
import { KEEP_REDIS } from './command-advice.ts';
import type { Finding } from './compatibility.ts';
import { showList, showName } from './names.ts';
import { textsIn } from './replies.ts';
import { Refusal, type Source } from './source.ts';

/** Redis 8, Redis Stack and Valkey load these unasked, so only the use of their commands says anything. */
const BUNDLED = /^(lua|vectorset|search|searchlight|rejson|json|bf|timeseries|rediscompat|redisgears_2)$/i;

export async function checkModules(source: Source): Promise<Finding[]> {
  const names = await modulesOf(source);
  if (names instanceof Refusal) return [{ topic: 'modules', message: `modules (${names.cause})` }];
  return names
    .filter((name) => !BUNDLED.test(name))
    .map(showName)
    .map((name) => ({
      topic: 'modules',
      subject: name,
      message: `the source has loaded the module ${name}, but Quoral has no modules`,
      remedy: `if it is in use, ${KEEP_REDIS}`,
    }));
}

async function modulesOf(source: Source): Promise<string[] | Refusal> {
  const names =
    source.infoList('Modules', /^module:name=([^,\r\n]*)/gm) ?? textsIn(source.hello('modules'), 'name');
  if (names !== undefined) return names;
  const reply = await source.send('MODULE', 'LIST');
  return textsIn(reply, 'name') ?? new Refusal('MODULE LIST', reply);
}

export async function checkFunctions(source: Source, cluster: Cluster): Promise<Finding[]> {
  const count = Number(source.info('number_of_libraries'));
  if (count === 0 || source.isOlderThan(7)) return [];
  const reply = await source.send('FUNCTION', 'LIST');
  const names = textsIn(reply, 'library_name');
  if (names === undefined) {
    const { cause } = new Refusal('FUNCTION LIST', reply);
    const message =
      count > 0
        ? `whether the cluster has the source's ${plural(count, 'function library', 'function libraries')} (${cause}); functions are not copied, so load them with FUNCTION LOAD`
        : `function libraries (${cause})`;
    return [{ topic: 'functions', message }];
  }
  if (names.length === 0) return [];
  const loaded = new Set(textsIn(await cluster.send('FUNCTION', 'LIST'), 'library_name'));
  const missing = names.filter((name) => !loaded.has(name)).sort();
  if (missing.length === 0) return [];
  const libraries = plural(missing.length, 'function library', 'function libraries');
  return [
    {
      topic: 'functions',
      subject: 'libraries',
      message: `the source has ${libraries} that the import does not copy (${showList(missing.map(showName))})`,
      remedy: 'read the code with FUNCTION LIST WITHCODE, and pass it to "kvcli redis FUNCTION LOAD"',
    },
  ];
}
