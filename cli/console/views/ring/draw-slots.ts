/** Paints the slots on a square canvas. */
import { resolveColor } from '../../shell/theme.ts';
import type { SlotClass, Swatch } from './colouring.ts';
import { cellOf, SIDE } from './slot-grid.ts';

const DIMMED_ALPHA = 0.12;
/** In device pixels. Smaller cells have no gap between them. */
const GAP_CELL_MIN = 6;

export function drawSlots(
  canvas: HTMLCanvasElement,
  classes: readonly SlotClass[],
  lit: ReadonlySet<number>,
): void {
  const size = Math.round(canvas.clientWidth * devicePixelRatio);
  canvas.width = size;
  canvas.height = size;
  const context = canvas.getContext('2d')!;
  // Whole pixels keep the edges sharp.
  const edge = (index: number) => Math.round((index * size) / SIDE);
  const gap = size / SIDE < GAP_CELL_MIN ? 0 : 1;
  for (const { paint, shape, slots } of classes) {
    context.fillStyle = resolveColor(paint);
    for (const slot of slots) {
      const { column, row } = cellOf(slot);
      const [x, y] = [edge(column), edge(row)];
      context.globalAlpha = lit.has(slot) ? 1 : DIMMED_ALPHA;
      drawShape(context, shape, x, y, edge(column + 1) - x - gap, edge(row + 1) - y - gap);
    }
  }
}

function drawShape(
  context: CanvasRenderingContext2D,
  shape: Swatch['shape'],
  x: number,
  y: number,
  width: number,
  height: number,
): void {
  const inset = Math.max(1, Math.round(width / 7));
  context.beginPath();
  switch (shape) {
    case 'square':
      context.rect(x, y, width, height);
      break;
    case 'frame':
      context.rect(x, y, width, height);
      context.rect(x + inset, y + inset, width - 2 * inset, height - 2 * inset);
      break;
    case 'triangle':
      context.moveTo(x, y + height);
      context.lineTo(x + width / 2, y);
      context.lineTo(x + width, y + height);
      break;
    case 'circle':
    case 'dot':
      context.arc(x + width / 2, y + height / 2, width / (shape === 'dot' ? 6 : 2), 0, 2 * Math.PI);
  }
  context.fill('evenodd');
}
