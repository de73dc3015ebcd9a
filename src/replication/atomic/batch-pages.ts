/**
 * The pages that a batch reads, across its attempts. A run that misses some is *void*: nothing of it is proposed or
 * answered, and it repeats after a load.
 *
 * A load serves many operations. Once one has failed, only the first operation's pages are loaded at a time, so that an
 * operation whose pages are lost or too many fails alone.
 */
import type { KvError } from '../../base/errors.ts';
import { type PageSource, PagesMissing } from '../../collections/tree/page-source.ts';
import { asKvErrorOrCrash } from '../../ports/fatal-assertion.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { compareVersions, NO_VERSION, type Version } from '../../version/version.ts';
import type { RequestContext } from '../coordinator/request.ts';
import { type PageScope, PagesGone } from '../pages/page-scope.ts';
import type { VoidRun } from './batch.ts';

/** Run the batch again, find a new base first, or fail the first operation that missed pages with this error. */
export type LoadOutcome = 'run' | 'prepare' | KvError;

export class BatchPages {
  readonly source: PageSource;
  readonly #context: RequestContext;
  readonly #scope: PageScope;
  #hasFailed = false;
  /** The last base whose pages were gone. If it is still the newest, they were not swept, and waiting will not help. */
  #incompleteBase = NO_VERSION;

  constructor(context: RequestContext, key: KeyRef) {
    this.#context = context;
    this.#scope = context.pages.open();
    this.source = this.#scope.source(key);
  }

  async load({ missing }: VoidRun, base: Version): Promise<LoadOutcome> {
    const isAlone = this.#hasFailed || missing.length === 1;
    const error = await this.#tryLoad(isAlone ? missing.slice(0, 1) : missing);
    if (error === undefined) return 'run';
    const { time, node } = this.#incompleteBase;
    if (error instanceof PagesGone && compareVersions(base.time, base.node, time, node) !== 0) {
      this.#incompleteBase = base;
      return 'prepare';
    }
    this.#hasFailed = true;
    return isAlone ? error : 'run';
  }

  close(): void {
    this.#scope.close();
  }

  async #tryLoad(missing: readonly PagesMissing[]): Promise<KvError | undefined> {
    try {
      await this.#scope.load(PagesMissing.merge(missing));
      return undefined;
    } catch (error) {
      return asKvErrorOrCrash(this.#context.clock, error);
    }
  }
}
