/** When a request whose pages are gone reads its keys again. */
import { PagesGone } from '../../replication/pages/page-scope.ts';

/** If the pages of a fresh root keep being gone, they are lost or out of reach. */
const REREADS_MAX = 3;

/** @param rereads how often the request has done so before. */
export function shouldReadAgain(error: unknown, rereads: number): boolean {
  return error instanceof PagesGone && rereads < REREADS_MAX;
}
