/** A key or a name on one line. Unsafe characters and invalid UTF-8 are escaped, and its direction cannot affect the text around it. */
import './bytes-text.css';
import { escapeBytes, escapeText } from '../format.ts';

interface BytesTextProps {
  readonly value: Uint8Array | string;
  /** Cuts long text with an ellipsis instead of wrapping it. */
  readonly isTruncated?: boolean;
}

export function BytesText({ value, isTruncated = false }: BytesTextProps) {
  const text = typeof value === 'string' ? escapeText(value) : escapeBytes(value);
  return (
    <bdi
      dir="ltr"
      class={`bytes-text mono ${isTruncated ? 'bytes-text-cut' : ''}`}
      title={isTruncated ? text : undefined}
    >
      {text}
    </bdi>
  );
}
