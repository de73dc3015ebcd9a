/** The file formats of `kvcli export`, and the choice of one from the file name. */
import { UsageError } from '../usage-error.ts';
import { EXPORT_HEADER, formatRecordRow, formatRow } from './csv-row.ts';
import { formatRecord, type RecordLine } from './record-line.ts';

export const EXPORT_FORMATS = ['jsonl', 'csv', 'tsv'] as const;
export type ExportFormat = (typeof EXPORT_FORMATS)[number];

/** Spreadsheets, databases, documents and archives. Their programs would reject a file of JSON lines. */
const OTHER_EXTENSIONS =
  /^(xls[xmb]?|ods|numbers|parquet|avro|orc|arrow|rdb|aof|sql|sqlite3?|bson|xml|ya?ml|toml|html?|pdf|zip|7z|rar|tar|tgz|bz2|xz|zstd?|lz4|br)$/;

export interface RecordWriter {
  /** The text before the first record. */
  readonly head: string;
  readonly line: (record: RecordLine) => string;
}

export const WRITERS: Readonly<Record<ExportFormat, RecordWriter>> = {
  jsonl: { head: '', line: (record) => `${formatRecord(record)}\n` },
  csv: tableWriter(','),
  tsv: tableWriter('\t'),
};

/** Spreadsheets need the byte-order mark to read a table as UTF-8. */
function tableWriter(delimiter: string): RecordWriter {
  return {
    head: `\ufeff${formatRow(EXPORT_HEADER, delimiter)}\r\n`,
    line: (record) => `${formatRecordRow(record, delimiter)}\r\n`,
  };
}

/**
 * The format that the extension names, before any `.gz`. Other names, including `.json`, get JSON lines.
 * @throws UsageError if it names a format that kvcli does not write.
 */
export function formatOfPath(path: string): ExportFormat {
  const extension = /\.(\w+)(\.gz)?$/.exec(path.toLowerCase())?.[1] ?? '';
  if (OTHER_EXTENSIONS.test(extension))
    throw new UsageError(`kvcli cannot write .${extension} files`, {
      advice: 'end the name in .jsonl, or in .csv for a spreadsheet; add .gz to compress it',
    });
  return EXPORT_FORMATS.find((format) => format === extension) ?? 'jsonl';
}

export function isGzipPath(path: string): boolean {
  return path.toLowerCase().endsWith('.gz');
}
