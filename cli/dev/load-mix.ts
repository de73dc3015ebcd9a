/** The requests of `kvd dev --load`: those of a small web shop, on a fixed set of keys under {@link LOAD_PREFIX}. */
import type { SeededRandom } from '../../src/base/seeded-random.ts';

export const LOAD_PREFIX = 'demo:';

export type LoadRequest =
  | { readonly op: 'get' | 'increment' | 'delete'; readonly key: string }
  | { readonly op: 'set'; readonly key: string; readonly value: string; readonly ttlMs?: number };

type Draw = (random: SeededRandom) => LoadRequest;

const USERS = 500;
const SESSIONS = 300;
const PRODUCTS = 200;
const SESSION_TTL_MS = 300_000;
const PAGE_TTL_MS = 30_000;
const PAGES = ['home', 'search', 'cart', 'checkout', 'help'];
const NAMES = ['Ada', 'Alan', 'Barbara', 'Edsger', 'Grace', 'Leslie', 'Margaret', 'Niklaus'];
const GOODS = ['Teapot', 'Notebook', 'Lamp', 'Backpack', 'Kettle', 'Umbrella'];

/** Each kind of request, with its percentage. */
const MIX: readonly (readonly [percent: number, draw: Draw])[] = [
  [25, (random) => ({ op: 'get', key: keyOf('product', popular(random, PRODUCTS)) })],
  [15, (random) => ({ op: 'get', key: keyOf('user', random.below(USERS)) })],
  [10, (random) => ({ op: 'get', key: keyOf('session', random.below(SESSIONS)) })],
  [12, (random) => ({ op: 'get', key: keyOf('page', anyPage(random)) })],
  [12, (random) => ({ op: 'increment', key: keyOf('views', anyPage(random)) })],
  [10, setUser],
  [8, setSession],
  [5, setProduct],
  [2, setPage],
  [1, (random) => ({ op: 'delete', key: keyOf('session', random.below(SESSIONS)) })],
];
const DRAWS = MIX.flatMap(([percent, draw]) => Array<Draw>(percent).fill(draw));

export function nextRequest(random: SeededRandom): LoadRequest {
  return oneOf(random, DRAWS)(random);
}

function setUser(random: SeededRandom): LoadRequest {
  const id = random.below(USERS);
  const cart = Array.from({ length: random.below(4) }, () => popular(random, PRODUCTS));
  const user = { id, name: NAMES[id % NAMES.length], newsletter: id % 3 === 0, cart };
  return { op: 'set', key: keyOf('user', id), value: JSON.stringify(user) };
}

function setSession(random: SeededRandom): LoadRequest {
  const value = JSON.stringify({ user: random.below(USERS), page: anyPage(random) });
  return { op: 'set', key: keyOf('session', random.below(SESSIONS)), value, ttlMs: SESSION_TTL_MS };
}

function setProduct(random: SeededRandom): LoadRequest {
  const id = popular(random, PRODUCTS);
  const product = {
    id,
    name: GOODS[id % GOODS.length],
    cents: 499 + 100 * (id % 40),
    stock: random.below(90),
  };
  return { op: 'set', key: keyOf('product', id), value: JSON.stringify(product) };
}

function setPage(random: SeededRandom): LoadRequest {
  const page = anyPage(random);
  const value = `The cached ${page} page.\nToday's offer: ${oneOf(random, GOODS)}\n`;
  return { op: 'set', key: keyOf('page', page), value, ttlMs: PAGE_TTL_MS };
}

function keyOf(kind: string, id: number | string): string {
  return `${LOAD_PREFIX}${kind}:${id}`;
}

function anyPage(random: SeededRandom): string {
  return PAGES[popular(random, PAGES.length)]!;
}

/** An integer in [0, count). Low numbers are far more likely, which makes a few keys hot. */
function popular(random: SeededRandom, count: number): number {
  return Math.floor((count + 1) ** random.next()) - 1;
}

function oneOf<T>(random: SeededRandom, choices: readonly T[]): T {
  return choices[random.below(choices.length)]!;
}
