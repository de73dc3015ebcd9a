/** Which machines have lost something that they must get back before they vote, and have not said that they have. */
export class Losses {
  /** Lines of all nodes. */
  readonly #log: readonly string[];
  /** Where the log was when it happened, by machine. */
  readonly #lostAt = new Map<string, number>();
  /** Machines with corrupt files, whose losses are not known yet. */
  readonly #damaged = new Set<string>();
  /** Machines whose engine has reported a loss that nothing on their disk explains. */
  readonly unexplained = new Set<string>();

  constructor(log: readonly string[]) {
    this.#log = log;
  }

  /** Something was lost, now or `since` the log was so long. */
  note(name: string, since = this.#log.length): void {
    this.#damaged.delete(name);
    this.#lostAt.set(name, since);
  }

  /** Something may have been lost: the next opening says it, or it has cost single records only, which are got back one by one. */
  noteDamage(name: string): void {
    if (this.has(name)) return;
    this.note(name);
    this.#damaged.add(name);
  }

  /** @param isExplained whether a fault of the disk can have caused the loss. Otherwise it excuses nothing. */
  onOpened(name: string, hasLoss: boolean, isExplained: boolean): void {
    if (hasLoss && !isExplained) this.unexplained.add(name);
    else if (hasLoss && !this.#lostAt.has(name)) this.note(name);
    if (!hasLoss && this.#damaged.has(name)) this.#lostAt.delete(name);
    this.#damaged.delete(name);
  }

  has(name: string): boolean {
    const lostAt = this.#lostAt.get(name);
    if (lostAt === undefined) return false;
    const isBack = (line: string): boolean =>
      line.startsWith(`${name} info recovery complete: this node votes again`);
    if (this.#log.slice(lostAt).some(isBack)) this.#lostAt.delete(name);
    return this.#lostAt.has(name);
  }
}
