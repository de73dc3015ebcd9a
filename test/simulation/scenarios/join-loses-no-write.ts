import { codeOf } from '../../support/code-of.ts';
import { brief } from '../../support/frame-client.ts';
import { count, type Scenario } from '../scenario.ts';

/** When the first write starts, in milliseconds after the new node asked to join. */
const STARTS_MS = [-50, 0, 3, 6, 9, 12, 20, 200];

export const joinLosesNoWrite: Scenario = {
  name: 'join-loses-no-write',
  story:
    'Clients write while a fourth node joins and receives its share of the data (Riak #1754, Voldemort #290). Every write succeeds and is readable through every node afterwards.',
  async run(world) {
    const joins: string[] = [];
    const answers: string[] = [];
    for (const startMs of STARTS_MS) {
      const cluster = await world.formed({ delayMs: [0.1, 4] });
      const acknowledged: string[] = [];
      const write = async (name: string): Promise<void> => {
        for (let i = 0; i < 40; i++) {
          const key = `${name}-${i}`;
          const answer = brief(await world.client(name).set(key, 'v'));
          answers.push(answer);
          if (answer === 'done') acknowledged.push(key);
          await new Promise<void>((resolve) => cluster.clock.setTimer(10, resolve));
        }
      };
      if (startMs < 0) await world.until(write('b'));
      cluster.add('d');
      const joining = codeOf(cluster.start('d'));
      await cluster.run(Math.max(0, startMs));
      await world.until(Promise.all(['a', 'b', 'c'].map(write)));
      joins.push((await world.until(joining)) ?? 'joined');
      await cluster.linked();
      await cluster.settled();
      let missing = 0;
      for (const name of world.running()) {
        const read = await world.tally(acknowledged.map((key) => world.client(name).get(key)));
        missing += acknowledged.length - (read.v ?? 0);
      }
      world.equal(
        missing,
        0,
        `of ${acknowledged.length} acknowledged writes missing, first write at ${startMs} ms`,
      );
    }
    world.equal(count(joins), { joined: STARTS_MS.length }, 'joins');
    world.equal(Object.keys(count(answers)), ['done'], 'answers to writes');
  },
};
