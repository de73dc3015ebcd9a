/**
 * Says which of the client's methods are traced, and which take a key first. The others return no promise, or serve only
 * kvcli. `test/client/diagnostics.test.ts` fails for a new method until it is listed, here or as an exception there.
 */
import type { Diagnostics } from './diagnostics.ts';
import { firstArgument, traceMethods } from './traced-methods.ts';

const ON_A_KEY = `get getBuffer getEntry getAny getWithVersion exists ttl type owners set setIfAbsent setIfPresent setCollection
  delete increment append compareAndSet compareAndDelete getAndSet getAndSetBuffer getAndDelete getAndDeleteBuffer expire
  persist update updateBuffer lock`;
const WITHOUT_A_KEY = `count publish subscribe eval evalBuffer ring status repair logLevel changeCluster planChange`;
const WITH_CALLBACKS = 'transaction getMany getManyBuffers setMany';
const VARIADIC = 'command commandBuffer';
/** The methods of collections, except the scans, which trace each page. */
const OF_A_COLLECTION = /^(hash|set|sortedSet|list|stream)(?!Scan)[A-Z]/;

/** @param collectionMethods the prototype from which the client inherits the methods of collections. */
export function traceClientMethods<Client extends object>(
  client: Client,
  collectionMethods: object,
  diagnosticsOf: (client: Client) => Diagnostics | undefined,
): void {
  const ofCollections = propertyNames(collectionMethods).filter((name) => OF_A_COLLECTION.test(name));
  traceMethods(client, {
    names: [...words(ON_A_KEY), ...ofCollections],
    diagnosticsOf,
    keyOf: firstArgument,
  });
  traceMethods(client, { names: words(WITHOUT_A_KEY), diagnosticsOf });
  traceMethods(client, { names: words(WITH_CALLBACKS), diagnosticsOf, runsCallbacks: true });
  traceMethods(client, { names: words(VARIADIC), diagnosticsOf, isVariadic: true });
}

function words(text: string): string[] {
  return text.split(/\s+/);
}

function propertyNames(object: object | null): string[] {
  if (object === null) return [];
  return [...Object.getOwnPropertyNames(object), ...propertyNames(Object.getPrototypeOf(object))];
}
