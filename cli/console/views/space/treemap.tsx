/** Space as a picture. The tiles are links, in the order of their size. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { shareText, sizeText } from '../../../text/space-text.ts';
import { linkTo, PartName } from './part-link.tsx';
import { labelOf, type Part } from './parts.ts';
import { type Box, layOut } from './treemap-layout.ts';

/** A smaller tile is too small a target. Its row in the table has the link. */
const LINK_PX_MIN = 26;
const LINE_PX = 19;
const PADDING_PX = 12;
const PADDING_INLINE_PX = 16;
/** The mean width of a figure's characters in a wide font. */
const CHARACTER_PX = 7.25;
const TEXT_WIDTH_PX_MIN = 56;

export function Treemap({ tiles }: { tiles: readonly Part[] }) {
  const element = useRef<HTMLElement>(null);
  const [frame, setFrame] = useState<Box>();
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => {
      const { width, height } = entry!.contentRect;
      setFrame({ left: 0, top: 0, width, height });
    });
    observer.observe(element.current!);
    return () => observer.disconnect();
  }, []);
  const sizes = tiles.map(({ bytes }) => bytes);
  return (
    <>
      <figure ref={element} class="space-map" aria-label="Treemap">
        {frame &&
          layOut(sizes, frame).map((box, i) => <Tile key={tiles[i]!.id} part={tiles[i]!} box={box} />)}
      </figure>
      <p class="row muted small">
        <span class="space-swatch space-lasting" /> Mostly without a TTL
        <span class="space-swatch space-expiring" /> Mostly with a TTL
      </p>
    </>
  );
}

function Tile({ part, box: { left, top, width, height } }: { part: Part; box: Box }) {
  const withoutTtl = `${shareText(part.bytesWithoutTtl, part.bytes)} no TTL`;
  const title = `${labelOf(part)} ${sizeText(part)} ${withoutTtl}`;
  const look = {
    class: `space-tile ${2 * part.bytesWithoutTtl > part.bytes ? 'space-lasting' : 'space-expiring'}`,
    style: { left: `${left}px`, top: `${top}px`, width: `${width}px`, height: `${height}px` },
    title,
  };
  const lines = width < TEXT_WIDTH_PX_MIN ? 0 : (height - PADDING_PX) / LINE_PX;
  // A figure that is cut short reads as another, so it is shown whole or not at all.
  const figure = (value: string) =>
    value.length * CHARACTER_PX <= width - PADDING_INLINE_PX && <span class="space-name small">{value}</span>;
  const text = lines >= 1 && (
    <span class="space-tile-text">
      <PartName part={part} /> {lines >= 2 && figure(sizeText(part))} {lines >= 3 && figure(withoutTtl)}
    </span>
  );
  const link = Math.min(width, height) < LINK_PX_MIN ? undefined : linkTo(part);
  if (link === undefined) return <div {...look}>{text}</div>;
  return (
    <a {...look} href={link.href} onClick={link.onClick} aria-label={title}>
      {text}
    </a>
  );
}
