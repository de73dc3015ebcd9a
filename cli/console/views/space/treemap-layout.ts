/** Divides a rectangle in proportion to sizes, into tiles that are close to squares (Bruls, Huizing and van Wijk 2000). */

export interface Box {
  readonly left: number;
  readonly top: number;
  readonly width: number;
  readonly height: number;
}

/** @param sizes positive and descending. */
export function layOut(sizes: readonly number[], free: Box): Box[] {
  if (sizes.length === 0) return [];
  const { left, top, width, height } = free;
  const scale = (width * height) / sum(sizes);
  const side = Math.min(width, height);
  // A strip along the shorter side takes tiles for as long as that makes the worst of them squarer.
  const depthOf = (count: number) => (scale * sum(sizes.slice(0, count))) / side;
  const worstRatio = (count: number) =>
    Math.max((scale * sizes[0]!) / depthOf(count) ** 2, depthOf(count) ** 2 / (scale * sizes[count - 1]!));
  let count = 1;
  while (count < sizes.length && worstRatio(count + 1) <= worstRatio(count)) count++;
  const depth = depthOf(count);
  const isColumn = width >= height;
  const strip = sizes.slice(0, count).map((size, i) => {
    const [start, length] = [(scale * sum(sizes.slice(0, i))) / depth, (scale * size) / depth];
    return isColumn
      ? { left, top: top + start, width: depth, height: length }
      : { left: left + start, top, width: length, height: depth };
  });
  const rest = isColumn
    ? { left: left + depth, width: width - depth }
    : { top: top + depth, height: height - depth };
  return [...strip, ...layOut(sizes.slice(count), { ...free, ...rest })];
}

function sum(sizes: readonly number[]): number {
  return sizes.reduce((total, size) => total + size, 0);
}
