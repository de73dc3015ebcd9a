/** What the browser tests of the Keys view share: the view's controls, and direct access to the stored keys. */
import type { Locator, Page } from 'playwright-core';
import type { ConsoleRig } from './harness.ts';

type Bytes = string | Uint8Array;

export class KeysPage {
  readonly page: Page;

  constructor(page: Page) {
    this.page = page;
  }

  button(name: string): Locator {
    return this.page.getByRole('button', { name, exact: true });
  }

  field(name: string): Locator {
    return this.page.getByRole('textbox', { name, exact: true });
  }

  select(name: string): Locator {
    return this.page.getByRole('combobox', { name, exact: true });
  }

  tab(name: string): Locator {
    return this.page.getByRole('tab', { name, exact: true });
  }

  link(name: string): Locator {
    return this.page.getByRole('link', { name, exact: true });
  }

  value(name = 'Value'): Promise<string> {
    return this.page.getByRole('group', { name, exact: true }).innerText();
  }

  listed(): Promise<string[]> {
    return this.page.getByRole('table', { name: 'Keys', exact: true }).getByRole('link').allInnerTexts();
  }

  /** Waits for a text in the view. */
  shows(text: string | RegExp): Promise<void> {
    return this.page.getByRole('main').getByText(text).first().waitFor();
  }

  async open(name: string): Promise<void> {
    await this.field('Name').fill(name);
    await this.button('Open').click();
    await this.isOpen(name);
  }

  isOpen(name: string): Promise<void> {
    return this.page.getByRole('heading', { name, exact: true }).waitFor();
  }

  async search(prefix: string): Promise<void> {
    await this.field('Prefix').fill(prefix);
    await this.button('Search').click();
  }
}

export async function put(rig: ConsoleRig, key: Bytes, body: Bytes, query = ''): Promise<void> {
  const response = await rig.nodes.fetch(pathOf(key) + query, { method: 'PUT', body });
  if (!response.ok) throw new Error(await response.text());
}

/** Writes the keys `<prefix>0` to `<prefix><count - 1>`. */
export async function putMany(rig: ConsoleRig, prefix: string, count: number): Promise<void> {
  const lines = Array.from({ length: count }, (_, i) =>
    JSON.stringify({ op: 'set', key: `${prefix}${i}`, value: 'x' }),
  );
  const response = await rig.nodes.fetch('/v1/kv/batch?timeout=10s', {
    method: 'POST',
    body: lines.join('\n'),
  });
  const results = await response.text();
  if (results.match(/"status":204/g)?.length !== count) throw new Error(results.slice(0, 500));
}

/** The value has one character per byte. Null if the key is absent. */
export async function stored(rig: ConsoleRig, key: Bytes) {
  const response = await rig.nodes.fetch(pathOf(key));
  const value = Buffer.from(await response.arrayBuffer()).toString('latin1');
  return response.status === 404 ? null : { value, expiresAt: response.headers.get('quoral-expires-at') };
}

function pathOf(key: Bytes): string {
  return `/v1/kv/?timeout=10s&keyBase64=${Buffer.from(key).toString('base64url')}`;
}
