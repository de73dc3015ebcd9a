/**
 * Who is signed in, and whether the serving node responds. One small request every few seconds tells both, so a revoked
 * login, a changed permission and a dead node show on every view.
 */
import type { Identity } from '../../../src/base/identity.ts';
import { ApiError, unreachableError } from '../api/api-error.ts';
import { authorization, lastFailure, requestJson } from '../api/client.ts';
import { poll } from '../api/poll.ts';
import { toBase64 } from '../format.ts';
import { readSetting, writeSetting } from '../storage.ts';
import { Store, useStore } from '../store.ts';
import { clearAnnouncements } from '../ui/announce.tsx';
import { type Ability, denialOf } from './abilities.ts';

const CHECK_EVERY_MS = 2000;
/** A frozen or cut-off node leaves the request open. */
const CHECK_TIMEOUT_MS = 10_000;
const SETTING = 'authorization';

export type Session =
  | { readonly state: 'unknown' }
  | { readonly state: 'signed-out'; readonly wasRevoked: boolean }
  | { readonly state: 'signed-in'; readonly identity: Identity };

export const session = new Store<Session>({ state: 'unknown' });

/** Why the serving node cannot serve the console now; undefined while it can. */
export const outage = new Store<ApiError | undefined>(undefined);

let runningCheck: Promise<void> | undefined;
/** The last identity. Components that are about to be removed after a sign-out may still read it. */
let lastIdentity: Identity;

export function watchSession(): void {
  authorization.set(readSetting('sessionStorage', SETTING));
  authorization.subscribe((header) => writeSetting('sessionStorage', SETTING, header));
  lastFailure.subscribe(() => void checkSession());
  poll(checkSession, CHECK_EVERY_MS);
}

/** For components inside a view, which is rendered only while somebody is signed in. */
export function useIdentity(): Identity {
  useStore(session);
  return lastIdentity;
}

/** Why the user may not do this; undefined if the user may. Pass it to `Button` or `NotPermitted`. */
export function useDenial(ability: Ability): string | undefined {
  return denialOf(useIdentity(), ability);
}

/**
 * An empty user is the default user. With an empty password too, this tries to continue without a login.
 * @throws ApiError
 */
export async function signIn(user: string, password: string): Promise<void> {
  const token = toBase64(new TextEncoder().encode(`${user}:${password}`));
  const header = user === '' && password === '' ? undefined : `Basic ${token}`;
  const identity = await fetchIdentity(header === undefined ? {} : { Authorization: header });
  authorization.set(header);
  onIdentity(identity);
}

export function signOut(): void {
  endSession(false);
}

function endSession(wasRevoked: boolean): void {
  authorization.set(undefined);
  outage.set(undefined);
  clearAnnouncements();
  session.set({ state: 'signed-out', wasRevoked });
}

function checkSession(): Promise<void> {
  // Each refused request would add to the node's log of failed logins.
  if (session.value.state === 'signed-out') return Promise.resolve();
  runningCheck ??= check().finally(() => {
    runningCheck = undefined;
  });
  return runningCheck;
}

async function check(): Promise<void> {
  const before = session.value;
  const result = await fetchIdentity().catch((error: ApiError) => error);
  // The user has signed in or out meanwhile.
  if (session.value !== before) return;
  if (!(result instanceof ApiError)) return onIdentity(result);
  if (result.status !== 401) return outage.set(result);
  endSession(authorization.value !== undefined);
}

function onIdentity(identity: Identity): void {
  outage.set(undefined);
  const isSame = JSON.stringify(identity) === JSON.stringify(lastIdentity);
  if (isSame && session.value.state === 'signed-in') return;
  lastIdentity = identity;
  session.set({ state: 'signed-in', identity });
}

async function fetchIdentity(headers: Readonly<Record<string, string>> = {}): Promise<Identity> {
  try {
    return await requestJson('v1/whoami', { headers, signal: AbortSignal.timeout(CHECK_TIMEOUT_MS) });
  } catch (error) {
    throw error instanceof ApiError ? error : unreachableError();
  }
}
