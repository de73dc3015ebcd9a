/** The identity on whose behalf requests run. */
import type { Origin } from '../../base/origin.ts';
import type { Message } from '../channels.ts';
import { Grants } from './grants.ts';
import { STATUS } from './permission.ts';
import { FULL_ACCESS } from './rules.ts';

/** All connections of a user share one principal, so a change to the user applies to them at once. */
export interface Principal {
  readonly name: string;
  /** Undefined before a login, and while the user is disabled or after it was deleted. */
  grants: Grants | undefined;
}

export interface Caller {
  readonly principal: Principal;
  /** The protocol that the request arrived on. */
  readonly origin: Origin;
  /** The client's `host:port`. */
  readonly address: string;
  /** Set for a client of another node. */
  readonly forwarded?: ForwardedRun;
}

/** What a run of a forwarded program reports beside its result. */
export interface ForwardedRun {
  /** It needs its sender's denial log or scan handles, and is repeated there. */
  needsSender: boolean;
  messages: readonly Message[];
  /** See `Publication`. */
  precedesWrites?: boolean;
}

/** The user of the password file. It always has every permission. */
export const DEFAULT_PRINCIPAL: Principal = Object.freeze({
  name: 'default',
  grants: new Grants(FULL_ACCESS),
});

/** A client that must still log in. */
export const ANONYMOUS: Principal = Object.freeze({ name: 'default', grants: undefined });

/** May read the status and nothing else: another node outside a link, or a reader of public metrics. */
export const OBSERVER: Principal = Object.freeze({
  name: '(observer)',
  grants: new Grants({ commands: [`+${STATUS.name}`], keys: [] }),
});
