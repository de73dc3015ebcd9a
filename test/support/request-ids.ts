/** Request ids for tests that send each attempt of a CHANGE themselves. */
import { packTime } from '../../src/version/version.ts';
import type { Body } from '../../src/wire/body.ts';
import { requestIdField } from '../../src/wire/request-id.ts';
import { stampAbove } from '../../src/wire/request-issuer.ts';

/** The id fields of the attempts of one request, which begins at `wallMs`. It acknowledges the client's earlier requests. */
export function attemptsOf(client: number, sequence: number, wallMs: number): { first: Body; retry: Body } {
  const stamp = stampAbove({ physical: packTime(wallMs), logical: 0 });
  const id = { client, sequence, acknowledged: sequence, stamp };
  return {
    first: { request: requestIdField({ ...id, isRetry: false }) },
    retry: { request: requestIdField({ ...id, isRetry: true }) },
  };
}
