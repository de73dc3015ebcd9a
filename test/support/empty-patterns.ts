/** Finds `[]` and `{}` in the patterns of tap's matching assertions. A pattern lists what must be there, so an empty one matches anything. */

/** Assertions whose second argument is a pattern. */
const MATCHING = /\b(?:t|tt|tap|test|child)\.(?:match|matchStrict|has|hasStrict|throws|rejects)\(/g;
const EMPTY = /\[\s*\]|\{\s*\}/y;

/**
 * @param bare source without comments and without the contents of literals (`source-text.ts`).
 * @returns the offset of each empty array or object, at any depth of a pattern.
 */
export function emptyPatternsIn(bare: string): number[] {
  return [...bare.matchAll(MATCHING)].flatMap((call) => emptyInPattern(bare, call.index + call[0].length));
}

function emptyInPattern(bare: string, argumentsAt: number): number[] {
  const found: number[] = [];
  const open: string[] = [];
  for (let at = argumentsAt, argument = 0; at < bare.length && argument < 2; at++) {
    const char = bare[at]!;
    if (char === ',' && open.length === 0) argument++;
    else if (')]}'.includes(char) && open.pop() === undefined) break;
    else if ('([{'.includes(char)) {
      EMPTY.lastIndex = at;
      // Within parentheses it is the argument of a function, not a part of the pattern.
      if (argument === 1 && !open.includes('(') && EMPTY.test(bare)) found.push(at);
      open.push(char);
    }
  }
  return found;
}
