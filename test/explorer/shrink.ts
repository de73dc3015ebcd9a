/** Makes a schedule that shows something wrong shorter while it still does (Zeller and Hildebrandt 2002). */

/**
 * @param fails whether a part of the schedule still shows it.
 * @returns a schedule from which no single step can be left out, unless `triesMax` was reached before.
 */
export async function shrink(
  schedule: readonly string[],
  fails: (schedule: readonly string[]) => Promise<boolean>,
  triesMax = 2000,
): Promise<readonly string[]> {
  let [left, tries] = [schedule, 0];
  for (let size = Math.ceil(left.length / 2); size >= 1;) {
    let hasShrunk = false;
    // From the end: what comes last rests on what comes first.
    for (let end = left.length; end > 0; end -= size) {
      if (tries++ >= triesMax) return left;
      const shorter = [...left.slice(0, Math.max(0, end - size)), ...left.slice(end)];
      if (!(await fails(shorter))) continue;
      left = shorter;
      hasShrunk = true;
    }
    if (size === 1 && !hasShrunk) return left;
    size = size === 1 ? 1 : Math.ceil(size / 2);
  }
  return left;
}
