/**
 * TypeScript source with what is not code blanked out, so that plain patterns can search it. Every line and column stays
 * where it was.
 */
export interface SourceText {
  readonly path: string;
  readonly raw: string;
  /** Without comments. */
  readonly code: string;
  /** Without comments, and without what is inside of strings, templates and regular expressions. */
  readonly bare: string;
}

type Kind = 'code' | 'comment' | 'literal';

/** A comment, or the inside of a literal. */
interface Span {
  readonly kind: Kind;
  readonly start: number;
  end: number;
}

/** Code in which nothing else can begin or end. */
const PLAIN_RUN = /[^/"'`{}<]*/y;

/** A slash begins a regular expression after these, and a division after anything else. */
const BEFORE_REGEX =
  /(?:^|[(,=:[!&|?{};+\-*%<>~^]|\b(?:return|typeof|case|in|of|delete|void|throw|new|else|do|await|yield))$/;

/** The start of a JSX element, as opposed to the type parameters of an arrow function. */
const JSX_START = /^<(?:>|[A-Za-z][\w.]*(?![\w.]|,| extends ))/;

export function readSource(path: string, raw: string): SourceText {
  const spans = new Scanner(raw, path.endsWith('.tsx')).scan();
  const comments = spans.filter(({ kind }) => kind === 'comment');
  return { path, raw, code: blanked(raw, comments), bare: blanked(raw, spans) };
}

function blanked(text: string, spans: readonly Span[]): string {
  let result = '';
  for (const { start, end } of spans) {
    result += text.slice(result.length, start);
    result += text.slice(start, end).replace(/[^\n]+/g, (line) => ' '.repeat(line.length));
  }
  return result + text.slice(result.length);
}

/** The line of an offset, from 1. */
export function lineAt(text: string, offset: number): number {
  return text.slice(0, offset).split('\n').length;
}

/** Finds what is not code. Quotes and slashes that enclose a literal count as code. */
class Scanner {
  readonly #text: string;
  readonly #hasJsx: boolean;
  readonly #spans: Span[] = [];
  /** Depths of braces at which a template goes on. */
  readonly #templates: number[] = [];
  #depth = 0;
  #at = 0;

  constructor(text: string, hasJsx: boolean) {
    this.#hasJsx = hasJsx;
    this.#text = text;
  }

  scan(): readonly Span[] {
    while (this.#at < this.#text.length) this.#step();
    return this.#spans;
  }

  #step(): void {
    const char = this.#text[this.#at]!;
    const two = this.#text.slice(this.#at, this.#at + 2);
    if (two === '//') this.#until('\n', 'comment');
    else if (two === '/*') this.#until('*/', 'comment');
    else if (char === '"' || char === "'") this.#quoted(char);
    else if (char === '`') this.#template();
    else if (char === '}' && this.#templates.at(-1) === this.#depth) this.#resumeTemplate();
    else if (char === '/' && BEFORE_REGEX.test(this.#before().trimEnd())) this.#regex();
    else if (char === '<' && this.#isAtElement()) this.#element();
    else this.#plain(char);
  }

  #isAtElement(): boolean {
    if (!this.#hasJsx || this.#before().endsWith('<') || !BEFORE_REGEX.test(this.#before().trimEnd()))
      return false;
    return JSX_START.test(this.#text.slice(this.#at, this.#at + 80));
  }

  /** A JSX element with its children. Their text counts as a literal. */
  #element(): void {
    let open = 0;
    do {
      const char = this.#text[this.#at];
      if (char === '<') open += this.#tag();
      else if (char === '{') this.#braces();
      else this.#take('literal');
    } while (open > 0 && this.#at < this.#text.length);
  }

  /** @returns 1 for an opening tag, -1 for a closing one, and 0 for one that closes itself. */
  #tag(): number {
    const isClosing = this.#text[this.#at + 1] === '/';
    // A component's type arguments have angle brackets too.
    let angles = 0;
    do {
      const char = this.#text[this.#at];
      if (char === '<') angles++;
      if (char === '>') angles--;
      if (char === '{') this.#braces();
      else if (char === '"' || /^\/[/*]/.test(this.#text.slice(this.#at, this.#at + 2))) this.#step();
      else this.#take('code');
    } while (angles > 0 && this.#at < this.#text.length);
    return isClosing ? -1 : this.#text[this.#at - 2] === '/' ? 0 : 1;
  }

  #braces(): void {
    const depth = this.#depth;
    do this.#step();
    while (this.#depth > depth && this.#at < this.#text.length);
  }

  #plain(char: string): void {
    if (char === '{') this.#depth++;
    if (char === '}') this.#depth--;
    this.#take('code');
    // JSX text may follow a closing brace.
    if (char === '}') return;
    PLAIN_RUN.lastIndex = this.#at;
    PLAIN_RUN.test(this.#text);
    this.#at = PLAIN_RUN.lastIndex;
  }

  #take(kind: Kind, length = 1): void {
    const start = this.#at;
    this.#at += length;
    if (kind === 'code') return;
    const last = this.#spans.at(-1);
    if (last?.kind === kind && last.end === start) last.end = this.#at;
    else this.#spans.push({ kind, start, end: this.#at });
  }

  /** The last code on the way here, to tell a regular expression from a division. */
  #before(): string {
    let code = '';
    for (let at = this.#at, span = this.#spans.length - 1; at > 0 && code.length < 20;) {
      if (this.#spans[span]?.end === at) at = this.#spans[span--]!.start;
      // Runs of white space count once, or deep indentation would hide the code before it.
      else code = (this.#text[--at] + code).replace(/^\s+/, ' ');
    }
    return code;
  }

  #until(end: string, kind: Kind): void {
    const found = this.#text.indexOf(end, this.#at + 2);
    const stop = found < 0 ? this.#text.length : found + (end === '\n' ? 0 : end.length);
    this.#take(kind, stop - this.#at);
  }

  #quoted(quote: string): void {
    this.#take('code');
    while (this.#at < this.#text.length && this.#text[this.#at] !== quote) this.#escapable();
    if (this.#at < this.#text.length) this.#take('code');
  }

  #escapable(): void {
    if (this.#text[this.#at] === '\\') this.#take('literal');
    if (this.#at < this.#text.length) this.#take('literal');
  }

  #template(): void {
    this.#take('code');
    while (this.#at < this.#text.length && !/^(?:`|\$\{)/.test(this.#text.slice(this.#at, this.#at + 2))) {
      this.#escapable();
    }
    if (this.#text[this.#at] === '$') {
      this.#templates.push(this.#depth);
      this.#take('code');
    }
    if (this.#at < this.#text.length) this.#take('code');
  }

  /** The brace that ends an expression within a template: the text goes on. */
  #resumeTemplate(): void {
    this.#templates.pop();
    this.#template();
  }

  #regex(): void {
    this.#take('code');
    for (let isInClass = false; this.#at < this.#text.length;) {
      const char = this.#text[this.#at]!;
      if (char === '\n' || (char === '/' && !isInClass)) break;
      if (char === '[') isInClass = true;
      if (char === ']') isInClass = false;
      this.#escapable();
    }
    if (this.#text[this.#at] === '/') this.#take('code');
  }
}
