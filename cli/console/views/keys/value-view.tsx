/** Shows a value as text, JSON or hex, and cuts a large one short. */
import { useMemo, useState } from 'preact/hooks';
import { textOf } from '../../../../src/base/text-bytes.ts';
import { formatBytes } from '../../format.ts';
import { Empty } from '../../ui/states.tsx';
import { Tabs } from '../../ui/tabs.tsx';
import { valueSegments } from './escapes.ts';
import { hexDump, indentJson, jsonTextOf, startOf } from './value-formats.ts';

type Format = 'text' | 'json' | 'hex';

const FORMATS = [
  { id: 'text', label: 'Text' },
  { id: 'json', label: 'JSON' },
  { id: 'hex', label: 'Hex' },
] as const;
const SHOWN_BYTES_MAX = 32 * 1024;

interface ValueViewProps {
  readonly label: string;
  readonly value: Uint8Array;
}

export function ValueView({ label, value }: ValueViewProps) {
  const json = useMemo(() => jsonTextOf(value), [value]);
  const isText = useMemo(() => textOf(startOf(value, SHOWN_BYTES_MAX)) !== undefined, [value]);
  const [chosen, setChosen] = useState<Format>();
  const format = chosen ?? (/^\s*[[{]/.test(json ?? '') ? 'json' : isText ? 'text' : 'hex');
  const shown = useMemo(() => render(format, { value, json }, SHOWN_BYTES_MAX), [format, value, json]);
  return (
    <Tabs label={`${label}: format`} tabs={FORMATS} selected={format} onSelect={setChosen}>
      {value.length === 0 ? (
        <Empty title="The value is empty" />
      ) : shown === undefined ? (
        <Empty title="The value is not JSON" />
      ) : (
        <div class="key-value-box">
          {/* biome-ignore lint/a11y: keyboard users must be able to scroll it, and it is no form group. */}
          <pre class={`key-value key-value-${format}`} role="group" aria-label={label} tabIndex={0} dir="ltr">
            {shown.content}
          </pre>
          {shown.isCut && (
            <p class="muted small">
              Only the start is shown. Download the value to see all {formatBytes(value.length)}.
            </p>
          )}
        </div>
      )}
    </Tabs>
  );
}

function render(
  format: Format,
  { value, json }: { value: Uint8Array; json: string | undefined },
  bytesMax: number,
) {
  if (format === 'hex')
    return { content: hexDump(value.subarray(0, bytesMax)), isCut: value.length > bytesMax };
  if (format === 'text') return renderText(value, bytesMax);
  return json === undefined
    ? undefined
    : renderText(new TextEncoder().encode(indentJson(json, bytesMax)), bytesMax);
}

function renderText(bytes: Uint8Array, bytesMax: number) {
  const content = valueSegments(startOf(bytes, bytesMax)).map(({ text, isEscape }) =>
    isEscape ? <span class="key-escape">{text}</span> : text,
  );
  return { content, isCut: bytes.length > bytesMax };
}
