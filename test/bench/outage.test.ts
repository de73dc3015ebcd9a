import t from 'tap';
import { Host } from '../../bench/harness/host.ts';
import { systemShell } from '../../bench/harness/shell.ts';
import { Payload } from '../../bench/load/payload.ts';
import { type OutageResult, problemsOf, type Sample } from '../../bench/suites/outage/result.ts';
import { checkWitnesses, GROUP_KEYS, KEYS_END, VALUES } from '../../bench/suites/outage/witnesses.ts';
import { writeBody } from '../../src/wire/body.ts';
import { ERROR } from '../../src/wire/message-type.ts';
import { RESULT } from './results.ts';
import { ScriptedNetwork, TurningClock } from './scripted-network.ts';

t.test('the check finds deleted keys, lost or damaged values, and failed reads', async (t) => {
  const clock = new TurningClock();
  const network = new ScriptedNetwork(clock, 1);
  const node = network.addNodes(1)[0]!;
  const payload = new Payload(VALUES.valueBytes, VALUES.seed);
  const keyOf = (i: number) => Buffer.from(payload.key(i)).toString();
  // The last deleted key is back, and the last key of all is missing.
  for (let i = GROUP_KEYS - 1; i < KEYS_END - 1; i++) node.store.set(keyOf(i), payload.value(i).slice());
  node.store.set(keyOf(GROUP_KEYS), payload.value(0).slice());
  node.script = (frame, outbox) => {
    if (node.requests !== 10) return false;
    writeBody(outbox, ERROR, frame.id, { code: 'BUSY' });
    return true;
  };
  const findings = checkWitnesses(
    node.address,
    1,
    new Host({ ...systemShell(), clock, network }, RESULT.environment),
  );
  await clock.advanceAsync(1000);
  t.strictSame(await findings, { deletedBack: 1, lastingLost: 2, unread: 1 });
});

t.test('each broken condition fails the run', async (t) => {
  const samples = (stepS: number, ...disks: number[]) =>
    disks.map((diskMib, i) => ({ seconds: (i + 1) * stepS, memoryMib: 100, diskMib }) as Sample);
  const clean = { r: 3, deletedBack: 0, lastingLost: 0, unread: 0 };
  const passed = {
    down: samples(300, 10, 50, 55),
    returning: [],
    errors: {},
    returnS: 1,
    returnProblem: null,
    checks: [clean],
  };
  const cases: [change: Partial<OutageResult>, ...problems: string[]][] = [
    [{}],
    [{ down: samples(60, 10, 20, 30) }],
    [{ down: samples(300, 10, 20, 30) }, 'disk use did not level off'],
    [{ errors: { OOM: 2 } }, '2 writes failed with OOM'],
    [{ returnProblem: 'n3 is syncing' }, 'the node did not return: n3 is syncing'],
    [{ checks: [{ ...clean, deletedBack: 2 }] }, 'R=3: 2 deleted keys are back'],
    [{ checks: [{ ...clean, lastingLost: 2 }] }, 'R=3: 2 lasting keys are lost'],
    [{ checks: [{ ...clean, unread: 2 }] }, 'R=3: 2 reads failed'],
  ];
  for (const [change, ...problems] of cases) t.strictSame(problemsOf({ ...passed, ...change }), problems);
});
