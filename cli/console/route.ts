/** The page's location, kept in the URL's fragment as `#/keys?prefix=a`, so that the node serves only one page. */
import { Store, useStore } from './store.ts';

export type ViewName = 'overview' | 'load' | 'members' | 'events' | 'ring' | 'keys' | 'space' | 'operations';

export interface Route {
  /** Empty on the start page. May name no view. */
  readonly view: string;
  readonly params: URLSearchParams;
}

/** Undefined and empty parameters are left out. */
type Params = Readonly<Record<string, string | undefined>>;

const route = new Store(currentRoute());
addEventListener('hashchange', () => route.set(currentRoute()));

export function useRoute(): Route {
  return useStore(route);
}

/** The `href` of a link to a view. */
export function hrefOf(view: ViewName, params: Params = {}): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(params)) if (value) query.set(name, value);
  return `#/${view}${query.size === 0 ? '' : `?${query}`}`;
}

/** With `replace`, adds no history entry, which suits state that changes as the user types. */
export function navigate(view: ViewName, params: Params = {}, { replace = false } = {}): void {
  history[replace ? 'replaceState' : 'pushState'](null, '', hrefOf(view, params));
  route.set(currentRoute());
}

export function currentRoute(): Route {
  const [view = '', query = ''] = location.hash.replace(/^#\/?/, '').split(/\?(.*)/s);
  return redirected({ view, params: new URLSearchParams(query) });
}

/** Bookmarks may name the hot keys and the slow log as tabs of Keys. One with an open key still opens that key. */
function redirected({ view, params }: Route): Route {
  const tab = view === 'keys' && !params.get('key') ? params.get('tab') : null;
  if (tab !== 'hot' && tab !== 'slow') return { view, params };
  return { view: 'load', params: new URLSearchParams({ by: tab === 'hot' ? 'key' : 'slow' }) };
}
