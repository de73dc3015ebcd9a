/** The elements of queues. Each starts with the name of its job, so a reply in any protocol shows which jobs it carries. */

/** More than a receipt holds. */
const PADDING = '~'.repeat(1100);
const PADDED_EVERY = 5;
const ELEMENT = /(job\d+)~*;/g;

export class Jobs {
  #count = 0;

  next(): string {
    return `job${++this.#count}`;
  }
}

/** Later jobs have higher numbers. */
export function numberOfJob(job: string): number {
  return Number(job.slice('job'.length));
}

export function elementOf(job: string): string {
  return `${job}${numberOfJob(job) % PADDED_EVERY === 0 ? PADDING : ''};`;
}

/** A damaged element gives a name that no client has pushed. */
export function jobsIn(text: string): string[] {
  return [...text.matchAll(ELEMENT)].map(([element, job]) =>
    element === elementOf(job!) ? job! : `damaged ${job}`,
  );
}

/** For the transcript. */
export function withoutPadding(text: string): string {
  return text.replace(ELEMENT, '$1');
}
