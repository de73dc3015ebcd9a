/** A promise whose work starts when it is first awaited. Until then it costs nothing, and cannot be an unhandled rejection. */
export class LazyPromise<T> implements Promise<T> {
  readonly [Symbol.toStringTag] = 'Promise';
  readonly #work: () => Promise<T>;
  #started: Promise<T> | undefined;

  constructor(work: () => Promise<T>) {
    this.#work = work;
  }

  // biome-ignore lint/suspicious/noThenProperty: it is meant to be awaited.
  then<A = T, B = never>(
    onResult?: ((result: T) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.#started ??= this.#work();
    return this.#started.then(onResult, onError);
  }

  catch<B = never>(onError?: ((error: unknown) => B | PromiseLike<B>) | null): Promise<T | B> {
    return this.then(undefined, onError);
  }

  finally(onSettled?: (() => void) | null): Promise<T> {
    return this.then().finally(onSettled);
  }
}
