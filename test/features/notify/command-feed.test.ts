/** The lines of the command feed, and what it sends to a peer. */
import t from 'tap';
import { CommandFeed } from '../../../src/features/notify/command-feed/command-feed.ts';
import { MONITOR_INTEREST, MONITOR_LINES } from '../../../src/features/notify/command-feed/rpcs.ts';
import type { Link } from '../../../src/features/notify/pubsub/link.ts';
import { monitorJson, monitorLine, type Word } from '../../../src/wire/resp/monitor-line.ts';
import { parse } from '../../../src/wire/schema.ts';

const lineOf = (...words: Word[]) => monitorLine(1500, '[::1]:9', { database: 2, words });

/** A feed with one peer. `onTick` ends the turn. */
function withPeer() {
  const sent: string[] = [];
  const outbox = { pendingBytes: 0 };
  const call = async (_rpc: unknown, { wanted = false, lines = '' }) =>
    sent.push(...(lines || `wanted: ${wanted}`).split('\n'));
  const link = { isUp: true, generation: 1, outbox, call } as unknown as Link;
  const ports = { clock: { wallMs: () => 0 } as never, log: {} as never, flusher: { beforeFlush() {} } };
  const feed = new CommandFeed({ ...ports, name: 'a', links: () => [link] });
  const announce = () =>
    feed.handlers.find(({ rpc }) => rpc === MONITOR_INTEREST)!.run({ wanted: true }, link);
  const turn = (commands: number): void => {
    for (let i = 0; i < commands; i++) feed.add('c:1', () => ({ database: 0, words: ['x'.repeat(200)] }));
    feed.onTick();
  };
  return { feed, link, outbox, sent, announce, turn };
}

t.test("a line has Redis's escapes, and its JSON has the original bytes", async (t) => {
  const text = 'é" "\\x41\r\n\t\x07\b\0';
  t.equal(lineOf(text, ''), String.raw`1.500000 [2 [::1]:9] "\xc3\xa9\" \"\\x41\r\n\t\a\b\x00" ""`);
  const everyByte = Buffer.from(Array.from({ length: 256 }, (_, i) => i));
  const args = [text, '', { base64: everyByte.toString('base64') }];
  t.strictSame(monitorJson(lineOf(text, '', everyByte)), { at: 1500, db: 2, client: '[::1]:9', args });
});

t.test('a long command is cut, between characters', async (t) => {
  t.strictSame(monitorJson(lineOf(...Array(40).fill('€'.repeat(100))))!.args, [
    ...Array(32).fill(`${'€'.repeat(85)}... (45 more bytes)`),
    '... (8 more arguments)',
  ]);
});

t.test('nothing is sent without a monitor, or after its link has gone down', async (t) => {
  const { feed, link, sent, announce, turn } = withPeer();
  feed.onLinkUp(link);
  turn(0);
  announce();
  feed.onLinkDown(link);
  t.strictSame([sent, feed.isActive], [[], false]);
});

t.test('the end of the last monitor is announced again after a failure', async (t) => {
  const { feed, link, sent, turn } = withPeer();
  const { call } = link;
  const reader = {
    access: { commandProblem() {}, allKeysProblem() {}, topicProblem() {}, audit() {} },
  } as never;
  Object.assign(link, { isLive: true });
  await feed.open(reader);
  link.call = () => Promise.reject(new Error('refused'));
  feed.close(reader);
  await Promise.resolve();
  link.call = call;
  turn(0);
  turn(0);
  t.strictSame(sent, ['wanted: true', 'wanted: false']);
});

t.test('commands beyond the bounds of a turn or a link are skipped and counted', async (t) => {
  const { outbox, sent, announce, turn } = withPeer();
  announce();
  turn(5000);
  t.equal(sent.pop(), `0.000000 [0 a:0] "(skipped)" "${5000 - sent.splice(0).length}"`);
  outbox.pendingBytes = 2 ** 21;
  turn(5000);
  turn(1);
  outbox.pendingBytes = 0;
  turn(0);
  turn(0);
  t.strictSame(sent, ['0.000000 [0 a:0] "(skipped)" "5001"']);
});

t.test("a peer's lines cannot hold control characters", async (t) => {
  t.equal(parse(MONITOR_LINES.request, { lines: Buffer.from('a\r\n-ERR') }), undefined);
});
