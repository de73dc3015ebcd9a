/** A sample of the colour and shape that stand for a member or a state. */
import type { Swatch } from './colouring.ts';

export function SwatchSample({ paint, shape }: Swatch) {
  return <span class={`swatch swatch-${shape}`} style={{ color: paint }} />;
}
