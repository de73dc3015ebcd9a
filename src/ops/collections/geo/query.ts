/** Parses the arguments of GEOSEARCH, GEORADIUS and their variants, and reports errors in Redis's order. */
import type { SortedSetEditor } from '../../../collections/editors.ts';
import { badArgument, integer, keyword, syntaxError } from '../arguments.ts';
import { score } from '../scores.ts';
import type { Shape } from './area.ts';
import { type Position, positionOf } from './grid.ts';
import { parsePosition, parseUnit } from './values.ts';

export type SearchName = 'geosearch' | 'geosearchstore' | `georadius${'' | 'bymember'}${'' | '_ro'}`;

const EXTRAS = ['WITHDIST', 'WITHHASH', 'WITHCOORD'];

export class Query {
  /** This field and the next may be undefined if the key is absent. */
  centre: Position | undefined;
  shape: Shape | undefined;
  /** In metres. */
  unit = 1;
  /** 1 for the nearest first, −1 for the farthest first, and 0 for unsorted. */
  direction = 0;
  count = Number.POSITIVE_INFINITY;
  /** The search ends at the first `count` matches. */
  takesAny = false;
  readonly extras = new Set<string>();
  destination: string | undefined;
  storesDistance = false;
  readonly #set: SortedSetEditor;
  readonly #args: readonly string[];
  #at = 1;
  #origin: 'member' | 'position' | undefined;

  /** @param args those after the name. @throws KvError */
  constructor(name: SearchName, args: readonly string[], set: SortedSetEditor) {
    this.#set = set;
    this.#args = args;
    const isSearch = name.startsWith('geosearch');
    if (name === 'geosearchstore') [this.destination, this.#at] = [args[0], 2];
    else if (!isSearch) this.#readFixedArea(name.includes('bymember'));
    while (this.#has(1)) {
      const option = keyword(this.#take());
      if (
        !(
          this.#readReplyOption(option) ||
          this.#readStoreOption(name, option) ||
          (isSearch && this.#readAreaOption(option))
        )
      )
        throw syntaxError();
    }
    if (this.destination !== undefined && this.extras.size > 0)
      throw badArgument(
        `${isSearch ? 'GEOSEARCHSTORE' : 'STORE option in GEORADIUS'} is not compatible with WITHDIST, WITHHASH and WITHCOORD options`,
      );
    if (this.#origin === undefined)
      throw badArgument(`exactly one of FROMMEMBER or FROMLONLAT can be specified for ${name}`);
    if (isSearch && this.shape === undefined)
      throw badArgument(`exactly one of BYRADIUS and BYBOX can be specified for ${name}`);
    const hasCount = Number.isFinite(this.count);
    if (this.takesAny && !hasCount) throw badArgument('the ANY argument requires COUNT argument');
    if (hasCount && !this.takesAny) this.direction ||= 1;
  }

  #readFixedArea(isByMember: boolean): void {
    if (isByMember) this.#readMember();
    else this.#readPosition();
    if (this.centre === undefined) this.#at += 2;
    else this.#readCircle();
  }

  #readReplyOption(option: string): boolean {
    if (EXTRAS.includes(option)) this.extras.add(option);
    else if (option === 'ANY') this.takesAny = true;
    else if (option === 'ASC' || option === 'DESC') this.direction = option === 'ASC' ? 1 : -1;
    else if (option === 'COUNT' && this.#has(1)) {
      this.count = integer(this.#take());
      if (this.count <= 0) throw badArgument('COUNT must be > 0');
    } else return false;
    return true;
  }

  #readStoreOption(name: SearchName, option: string): boolean {
    if (option !== 'STORE' && option !== 'STOREDIST') return false;
    this.storesDistance = option === 'STOREDIST';
    if (name === 'geosearchstore') return this.storesDistance;
    if ((name !== 'georadius' && name !== 'georadiusbymember') || !this.#has(1)) return false;
    this.destination = this.#take();
    return true;
  }

  #readAreaOption(option: string): boolean {
    if (option === 'FROMMEMBER' && this.#has(1) && this.#origin !== 'position') this.#readMember();
    else if (option === 'FROMLONLAT' && this.#has(2) && this.#origin !== 'member') this.#readPosition();
    else if (option === 'BYRADIUS' && this.#has(2) && this.shape?.isBox !== true) this.#readCircle();
    else if (option === 'BYBOX' && this.#has(3) && this.shape?.isBox !== false) this.#readBox();
    else return false;
    return true;
  }

  #readMember(): void {
    this.#origin = 'member';
    const found = this.#set.scoreOf(this.#take());
    if (found !== undefined) this.centre = positionOf(found);
    else if (this.#set.exists) throw badArgument('could not decode requested zset member');
  }

  #readPosition(): void {
    this.#origin = 'position';
    this.centre = parsePosition(this.#take(), this.#take());
  }

  #readCircle(): void {
    const radius = score(this.#take(), 'need numeric radius');
    if (radius < 0) throw badArgument('radius cannot be negative');
    this.unit = parseUnit(this.#take());
    this.shape = { isBox: false, halfWidth: radius * this.unit, halfHeight: radius * this.unit };
  }

  #readBox(): void {
    const width = score(this.#take(), 'need numeric width');
    const height = score(this.#take(), 'need numeric height');
    if (width < 0 || height < 0) throw badArgument('height or width cannot be negative');
    this.unit = parseUnit(this.#take());
    this.shape = { isBox: true, halfWidth: (width * this.unit) / 2, halfHeight: (height * this.unit) / 2 };
  }

  #has(count: number): boolean {
    return this.#at + count <= this.#args.length;
  }

  #take(): string {
    return this.#args[this.#at++]!;
  }
}
