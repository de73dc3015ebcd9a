/** Guesses which of several `SNAKE_CASE` names a misspelt one stands for. */

/** A name with a typo, or else one with words added or left out. Undefined if none is similar. */
export function closestName(given: string, names: readonly string[]): string | undefined {
  const editsMax = given.length < 6 ? 1 : 2;
  const byEdits = names
    .filter((name) => Math.abs(name.length - given.length) <= editsMax)
    .map((name) => ({ name, edits: editDistance(given, name) }))
    .filter(({ edits }) => edits <= editsMax)
    .sort((a, b) => a.edits - b.edits);
  const contains = (whole: string, part: string) => `_${whole}_`.includes(`_${part}_`);
  const [longestPart] = names.filter((name) => contains(given, name)).sort((a, b) => b.length - a.length);
  return byEdits[0]?.name ?? longestPart ?? names.find((name) => contains(name, given));
}

/** The number of insertions, deletions, substitutions and swaps of neighbours that turn `a` into `b`. */
function editDistance(a: string, b: string): number {
  const rows = [Array.from({ length: b.length + 1 }, (_, j) => j)];
  for (let i = 1; i <= a.length; i++) {
    const [above, row] = [rows[i - 1]!, [i]];
    for (let j = 1; j <= b.length; j++) {
      const substituted = above[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1);
      const isSwap = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      const swapped = isSwap ? rows[i - 2]![j - 2]! + 1 : substituted;
      row.push(Math.min(above[j]! + 1, row[j - 1]! + 1, substituted, swapped));
    }
    rows.push(row);
  }
  return rows[a.length]![b.length]!;
}
