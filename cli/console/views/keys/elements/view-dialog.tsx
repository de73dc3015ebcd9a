/** Shows one element in full, a part at a time. */
import { useMemo, useState } from 'preact/hooks';
import { pairsOf } from '../../../api/redis.ts';
import { Button } from '../../../ui/button.tsx';
import { Dialog } from '../../../ui/dialog.tsx';
import { Field } from '../../../ui/field.tsx';
import { save } from '../download.ts';
import { KeyName } from '../key-name.tsx';
import { ValueView } from '../value-view.tsx';
import type { Element } from './element.ts';
import { EXCERPT_BYTES_MAX, excerptOf, titleOf } from './excerpt.tsx';
import type { Kind } from './kinds.ts';

type Part = readonly [label: string, bytes: Uint8Array];

export function ViewDialog({
  kind,
  element,
  onClose,
}: {
  kind: Kind;
  element: Element;
  onClose: () => void;
}) {
  const parts = useMemo(() => partsOf(kind, element), [element]);
  const [index, setIndex] = useState(0);
  const [, bytes] = parts[index]!;
  const title = titleOf(element);
  return (
    <Dialog
      title={
        <>
          {kind.labels.name ?? kind.labels.rank} <KeyName name={title} />
        </>
      }
      onClose={onClose}
    >
      <div class="stack">
        {(parts.length > 1 || element.fields) && (
          <Field label={element.fields ? 'Field' : 'Show'}>
            {(control) => (
              <select
                {...control}
                value={index}
                onChange={(event) => setIndex(event.currentTarget.selectedIndex)}
              >
                {parts.map(([label], i) => (
                  <option key={i} value={i}>
                    {label}
                  </option>
                ))}
              </select>
            )}
          </Field>
        )}
        <ValueView key={index} label="Value" value={bytes} />
        <div class="dialog-actions row">
          <Button onClick={() => save(title, { type: 'string', value: bytes.slice() })}>Download</Button>
          <Button onClick={onClose}>Close</Button>
        </div>
      </div>
    </Dialog>
  );
}

function partsOf({ labels, hasScores }: Kind, { name, value, fields }: Element): Part[] {
  if (fields !== undefined) return pairsOf(fields).map(([field, bytes]) => [excerptOf(field), bytes]);
  if (name === undefined) return [[labels.value!, value!]];
  const namePart: Part = [labels.name!, name];
  if (value === undefined) return [namePart];
  const valuePart: Part = [labels.value!, value];
  if (hasScores) return [namePart, valuePart];
  // The title has all of a short name.
  return name.length > EXCERPT_BYTES_MAX ? [valuePart, namePart] : [valuePart];
}
