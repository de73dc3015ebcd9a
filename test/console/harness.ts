/**
 * The console in real Chromium, on a real cluster. A test fails on an accessibility violation, on an error in the browser's
 * console, and on a request to anything but the cluster's own HTTP ports. Without a browser it is skipped.
 */
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { delimiter, join } from 'node:path';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import type { Test } from 'tap';
import { testWith } from '../clients/tools.ts';
import { HOST } from '../process/ports.ts';
import { BOUND_MS } from '../process/program.ts';
import { ConsoleCluster, type ConsoleClusterOptions, PASSWORD } from './console-cluster.ts';

export { PASSWORD };

const DESKTOP = { width: 1280, height: 800 };
export const PHONE = { width: 360, height: 740 };

/** The browser resolves no names, so neither a page nor Chromium's own services can leave this machine. */
const BROWSER_FLAGS = [
  '--disable-gpu',
  '--no-proxy-server',
  `--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE ${HOST}`,
];

/** Chromium logs every failed request. These outcomes of an API request are ones that the page must handle. */
const HANDLED_FAILURE =
  /^Failed to load resource: (?:net::ERR_|the server responded with a status of (?:40[1349]|412|50[234])).* at \S+\/(?:v1|redis)\b/;

export interface OpenOptions {
  /** The serving node; `n1` by default. */
  readonly node?: string;
  /** Replaces the node's address, for a proxy that the test has started on this machine. */
  readonly baseUrl?: string;
  /** Signs in. On a secure cluster the default is the default user; `false` stays at the form. */
  readonly login?: { readonly user: string; readonly password: string } | false;
  readonly context?: BrowserContextOptions;
}

/** A test with one cluster and one browser. Use subtests for its cases. */
export function consoleTest(
  t: Test,
  name: string,
  options: ConsoleClusterOptions,
  body: (t: Test, rig: ConsoleRig) => Promise<void>,
): Promise<void> {
  return testWith(t, ['chromium'], name, async (t) => {
    const nodes = await ConsoleCluster.start(t, options);
    const { chromium } = await import('playwright-core');
    const executablePath = (process.env.PATH ?? '')
      .split(delimiter)
      .map((folder) => join(folder, 'chromium'))
      .find(existsSync)!;
    const browser = await chromium.launch({ executablePath, args: BROWSER_FLAGS });
    const rig = new ConsoleRig(nodes, browser);
    try {
      await body(t, rig);
      await rig.closePages(t);
    } finally {
      await browser.close();
    }
  });
}

export class ConsoleRig {
  readonly nodes: ConsoleCluster;
  readonly #browser: Browser;
  readonly #problems: string[] = [];
  readonly #allowedErrors = [HANDLED_FAILURE];

  constructor(nodes: ConsoleCluster, browser: Browser) {
    this.nodes = nodes;
    this.#browser = browser;
  }

  /** Opens a route such as `keys?prefix=a` in a fresh browser profile. */
  async open(route = '', { node = 'n1', baseUrl, login, context: more }: OpenOptions = {}): Promise<Page> {
    const url = baseUrl ?? `${this.nodes.url(node)}/`;
    const context = await this.#browser.newContext({ viewport: DESKTOP, reducedMotion: 'reduce', ...more });
    context.setDefaultTimeout(BOUND_MS);
    context.on('console', (message) => {
      if (message.type() === 'error') this.#onError(`${message.text()} at ${message.location().url}`);
    });
    context.on('weberror', (error) => this.#onError(String(error.error().stack)));
    context.on('request', (request) => {
      const { origin } = new URL(request.url());
      // A page may only call its own node. Following a link to another member is a navigation.
      const isOwn = request.isNavigationRequest()
        ? origin === new URL(url).origin || this.nodes.urls.includes(origin)
        : origin === new URL(request.frame().url()).origin;
      if (!isOwn) this.#problems.push(`a request to another host: ${request.url()}`);
    });
    const page = await context.newPage();
    await page.goto(`${url}#/${route}`);
    const credentials = login ?? (this.nodes.isSecure && { user: '', password: PASSWORD });
    if (credentials) await signIn(page, credentials.user, credentials.password);
    if (login !== false) await page.getByRole('navigation', { name: 'Views' }).waitFor();
    return page;
  }

  /** Accepts console errors that a test provokes, such as the browser's line about a status 400. */
  allowErrors(pattern: RegExp): void {
    this.#allowedErrors.push(pattern);
  }

  /** Asserts that axe finds nothing, and that the page does not scroll sideways. Call it in each state worth checking. */
  async check(t: Test, page: Page, state = page.url()): Promise<void> {
    t.strictSame(await violationsOf(page), [], `accessible: ${state}`);
  }

  /** With `QUORAL_SCREENSHOTS=FOLDER`, saves the page in both themes, at desktop and phone size. Otherwise does nothing. */
  async screenshot(page: Page, name: string): Promise<void> {
    const folder = process.env.QUORAL_SCREENSHOTS;
    if (!folder) return;
    mkdirSync(folder, { recursive: true });
    const before = page.viewportSize() ?? DESKTOP;
    for (const [size, viewport] of Object.entries({ desktop: DESKTOP, phone: PHONE })) {
      await page.setViewportSize(viewport);
      for (const colorScheme of ['dark', 'light'] as const) {
        await page.emulateMedia({ colorScheme });
        await page.evaluate('new Promise((done) => requestAnimationFrame(() => setTimeout(done, 150)))');
        await page.screenshot({ path: join(folder, `${name}-${size}-${colorScheme}.png`), fullPage: true });
      }
    }
    await page.setViewportSize(before);
  }

  /** Checks the open pages and everything that the browser has reported, and closes them. The end of a test does this too. */
  async closePages(t: Test): Promise<void> {
    for (const context of this.#browser.contexts()) {
      for (const page of context.pages()) await this.check(t, page);
      await context.close();
    }
    t.strictSame(this.#problems.splice(0), [], 'no console errors, and no requests to other hosts');
  }

  #onError(text: string): void {
    if (!this.#allowedErrors.some((pattern) => pattern.test(text))) this.#problems.push(text);
  }
}

/** Fills in the sign-in form and submits it. */
export async function signIn(page: Page, user: string, password: string): Promise<void> {
  await page.getByLabel('User', { exact: true }).fill(user);
  await page.getByLabel('Password', { exact: true }).fill(password);
  await page.keyboard.press('Enter');
}

/** The scripts are strings, because the tests are compiled without the DOM's types. */
async function violationsOf(page: Page): Promise<string[]> {
  if (await page.evaluate('window.axe === undefined'))
    await page.evaluate(readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8'));
  return page.evaluate(`axe.run({ resultTypes: ['violations'], preload: false }).then(({ violations }) => [
    ...violations.flatMap(({ id, nodes }) => nodes.map((node) => [id, node.html, node.failureSummary].join(': '))),
    ...(document.documentElement.scrollWidth > innerWidth ? ['the page scrolls sideways'] : []),
  ])`);
}
