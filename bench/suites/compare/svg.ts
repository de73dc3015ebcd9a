/**
 * Builds SVG images. The background is transparent and all colours are mid-tones, so that one image is readable on light and dark
 * pages. A media query would not do: it follows the system's theme, which can differ from the page's.
 */
export const GREY = '#768089';
export const BLUE = '#2f7fe8';
export const ORANGE = '#cf6a0c';

type Attributes = Readonly<Record<string, string | number>>;

export function element(name: string, attributes: Attributes, content?: string): string {
  const pairs = Object.entries(attributes).map(([key, value]) => ` ${key}="${formatValue(value)}"`);
  const start = `<${name}${pairs.join('')}`;
  return content === undefined ? `${start}/>` : `${start}>${escapeXml(content)}</${name}>`;
}

export function text(x: number, y: number, content: string, attributes: Attributes = {}): string {
  return element('text', { x, y, ...attributes }, content);
}

export function line(
  from: readonly [number, number],
  to: readonly [number, number],
  attributes: Attributes = {},
): string {
  return element('line', { x1: from[0], y1: from[1], x2: to[0], y2: to[1], stroke: GREY, ...attributes });
}

/** A complete image, with `title` as its heading and its accessible name. */
export function image(width: number, height: number, title: string, elements: readonly string[]): string {
  const size = `width="${width}" height="${height}" viewBox="0 0 ${width} ${height}"`;
  const style = `font-family="Helvetica, Arial, sans-serif" font-size="13" fill="${GREY}"`;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" role="img" ${size} ${style}>`,
    element('title', {}, title),
    text(10, 22, title, { 'font-size': 17, 'font-weight': 'bold' }),
    ...elements,
    '</svg>\n',
  ].join('\n');
}

function formatValue(value: string | number): string {
  return typeof value === 'number' ? `${Number(value.toFixed(2))}` : escapeXml(value);
}

function escapeXml(content: string): string {
  return content.replace(/[&<>"]/g, (character) => `&#${character.charCodeAt(0)};`);
}
