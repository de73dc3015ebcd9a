/** The client libraries of an exploration, by name. Each is connected when a step first uses it. */
import { mapField } from '../../../src/wire/body.ts';
import type { Answer } from '../../support/frame-client.ts';
import { answerText } from '../frame-text.ts';
import type { Site } from '../site.ts';
import type { World } from '../world.ts';
import { ExploredLibrary } from './explored-library.ts';
import { LIBRARY_OPERATIONS } from './operations.ts';
import type { Attempt, ProxyHost, Reply } from './proxy.ts';

/** With less, the library would give up before it retries. */
const TIMEOUT_MS_MIN = 2000;
/** Rounds of delivering everything, after which every operation has returned. */
const DRAIN_ROUNDS_MAX = 1000;
const DRAIN_ROUND_MS = 20;
/** The fields of a reply which say that its attempt did not run. */
const NOT_RUN = ['refused', 'redirected', 'skipped'];

export class Libraries {
  readonly byName = new Map<string, ExploredLibrary>();
  readonly #world: World;
  /** By what an append adds: the first result that any of its attempts got. */
  readonly #appendResults = new Map<string, string>();

  constructor(world: World) {
    this.#world = world;
  }

  get isIdle(): boolean {
    return [...this.byName.values()].every(({ isIdle }) => isIdle);
  }

  /** For a plot: a new library has no earlier attempts, so the positions of its attempts are known. */
  get unusedName(): string {
    return `p${this.byName.size}`;
  }

  /** Has a library start an operation, and records it in the history of the key. */
  call(name: string, key: string, operationName: string, value: string): void {
    const { histories, holdings } = this.#world;
    const operation = LIBRARY_OPERATIONS.find((each) => each.name === operationName)!;
    const text = `library ${name}: ${operationName} ${key} ${value}`;
    const effect = (_words: unknown, answer: Answer | undefined) =>
      operation.effect(value, answer && foundBy(answer));
    const answered = histories.begin(key, { effect }, [], `library ${name}`);
    this.#world.tell?.(text);
    this.#open(name).run(
      (client) => operation.run(client, key, value),
      (answer) => {
        const outcome = outcomeText(answer);
        this.#world.tell?.(`${text} → ${outcome}`);
        const known = answered(answer);
        if (known !== undefined) holdings.onAnswered(key, answer, known);
      },
    );
  }

  /** @returns false if the node cannot take the attempt now. */
  deliver(name: string, attempt: Attempt, site: Site): boolean {
    if (!site.isServing || site.isStalled) return false;
    const delayMs = Math.round(this.#world.time.nowMs - attempt.sentAtMs);
    this.#world.tell?.(`library ${name} → ${site.name}: attempt ${attempt.number}, after ${delayMs} ms`);
    return this.byName.get(name)!.proxy.deliver(attempt, site.address);
  }

  answer(name: string, reply: Reply): void {
    const { answer, attempt } = reply;
    const text = outcomeText(answer);
    this.#world.tell?.(`library ${name} gets the reply to attempt ${attempt.number}: ${text}`);
    this.byName.get(name)!.answer(reply);
  }

  onCrash(address: string): void {
    for (const { proxy } of this.byName.values()) proxy.onCrash(address);
  }

  /** Lets each library do what is due. @returns whether any did something. */
  work(): boolean {
    let hasWorked = false;
    for (const library of this.byName.values()) if (library.work()) hasWorked = true;
    return hasWorked;
  }

  /** Delivers every attempt and reply that is left, however old, until all operations have returned. */
  async drain(): Promise<void> {
    const world = this.#world;
    const isDrained = () =>
      this.isIdle && [...this.byName.values()].every(({ proxy }) => proxy.attempts.length === 0);
    for (let round = 0; !isDrained() && !world.isWrong; round++) {
      if (round > DRAIN_ROUNDS_MAX)
        throw new Error(`an operation never returns (seed ${world.options.seed})`);
      for (const [name, { proxy }] of this.byName) {
        const { members } = world;
        for (const attempt of proxy.attempts)
          this.deliver(name, attempt, members[attempt.number % members.length]!);
        while (proxy.replies.length > 0) {
          this.answer(name, proxy.replies[0]!);
          await world.breathe();
        }
      }
      await world.breathe();
      await world.pass(DRAIN_ROUND_MS);
    }
  }

  /** An append always changes its key, so every attempt that succeeds must report the same execution, with the same version. */
  #checkResult({ attempt: { appended }, answer }: Reply): void {
    if (appended === undefined || answer.kind !== 'result') return;
    if (NOT_RUN.some((flag) => answer.body[flag] === true)) return;
    const result = `after ${foundBy(answer) || 'nothing'} at version ${answer.body.version}`;
    const first = this.#appendResults.get(appended) ?? result;
    this.#appendResults.set(appended, first);
    if (result !== first) this.#world.holdings.blame(`${appended} was appended ${first}, and ${result}`);
  }

  #open(name: string): ExploredLibrary {
    const known = this.byName.get(name);
    if (known !== undefined) return known;
    const { time, options, members } = this.#world;
    const number = this.byName.size;
    const library = new ExploredLibrary({
      time,
      host: this.#proxyHost(),
      seed: options.seed * 256 + 128 + number,
      addresses: members.map(({ address }) => address),
      timeoutMs: Math.max(TIMEOUT_MS_MIN, options.budgetMs),
      skewMs: options.skewsMs.at(-1 - (number % options.skewsMs.length))!,
    });
    this.byName.set(name, library);
    return library;
  }

  #proxyHost(): ProxyHost {
    const { time, network, sites } = this.#world;
    const isStalled = (address: string) =>
      [...sites.values()].some((site) => site.address === address && site.isStalled);
    return {
      nowMs: () => time.nowMs,
      isStalled,
      onReply: (reply) => this.#checkResult(reply),
      accept: (address, connection) => (isStalled(address) ? undefined : network.accept(address, connection)),
    };
  }
}

/** The value that an operation found, according to its reply; '' for an absent key. */
function foundBy(answer: Answer): string {
  const before = answer.kind === 'result' ? mapField(answer.body, 'before') : undefined;
  return before === undefined ? '' : new TextDecoder().decode(before.value as Uint8Array);
}

function outcomeText(answer: Answer): string {
  if (answer.kind !== 'result') return answerText(answer);
  return NOT_RUN.find((flag) => answer.body[flag] === true) ?? `found ${foundBy(answer) || 'nothing'}`;
}
