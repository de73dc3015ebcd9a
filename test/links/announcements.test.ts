/** What a frozen, a restarted and an older peer are told. */
import t from 'tap';
import { type AnnouncedState, Announcements } from '../../src/links/announcements.ts';

/** Calls stay unanswered until `failCalls`. */
function rig(state: Partial<AnnouncedState<string>> = {}) {
  const sent: unknown[] = [];
  const rejects: (() => void)[] = [];
  const link = {
    isUp: true,
    isLive: true,
    generation: 1,
    call(_rpc: unknown, message: unknown) {
      sent.push(message);
      return new Promise<never>((_resolve, reject) => rejects.push(reject));
    },
  };
  const announcements = new Announcements({ rpc: {} as never, timeoutMs: 1, whole: () => ['all'], ...state });
  const inform = (...changes: string[]): string => {
    void announcements.inform(link, changes);
    return sent.splice(0).join();
  };
  const failCalls = async (count = rejects.length): Promise<void> => {
    for (const reject of rejects.splice(0, count)) reject();
  };
  return { announcements, link, inform, failCalls };
}

t.test('a peer gets the whole state once per version, and otherwise the changes', async (t) => {
  let version = 1;
  const { inform } = rig({ version: () => version });
  t.strictSame([inform('a'), inform(), inform('b', 'c')], ['all', '', 'b,c']);
  version++;
  t.strictSame([inform(), inform()], ['all', '']);
});

t.test('a frozen peer gets changes until a call fails, and the whole state when it is back', async (t) => {
  const { link, inform, failCalls } = rig({
    whole: (missed, { isLive }) => (isLive ? [`all after ${missed.length}`] : undefined),
  });
  inform();
  link.isLive = false;
  t.equal(inform('a'), 'a');
  await failCalls();
  t.equal(inform('b'), '');
  link.isLive = true;
  t.strictSame([inform(), inform('c')], ['all after 2', 'c']);
});

t.test('a restarted peer gets the whole state once, also if an earlier call fails late', async (t) => {
  const { link, inform, failCalls } = rig();
  inform();
  Object.assign(link, { isUp: false, generation: 2 });
  t.equal(inform('a'), '');
  Object.assign(link, { isUp: true, generation: 3 });
  t.equal(inform(), 'all');
  await failCalls(1);
  t.equal(inform(), '');
});

t.test('a second caller waits for the calls in flight, and their failure does not reject', async (t) => {
  const { announcements, link, failCalls } = rig({ whole: () => ['first', 'second'] });
  const ended = announcements.inform(link)!;
  t.equal(announcements.inform(link), ended);
  await failCalls();
  await t.resolves(ended);
});
