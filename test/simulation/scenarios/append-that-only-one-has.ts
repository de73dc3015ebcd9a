import { brief } from '../../support/frame-client.ts';
import type { Scenario } from '../scenario.ts';

export const appendThatOnlyOneHas: Scenario = {
  name: 'append-that-only-one-has',
  story:
    'Node a’s third append reaches node b but not node c, and node a’s disk fails, so the outcome is indeterminate. Node a’s next append does not reuse that version for a different value, and all replicas converge.',
  async run(world) {
    const { network } = await world.formed();
    for (const mark of ['1', '2'])
      await world.until(world.client('a').append('k', mark)).then((answer) => world.note(brief(answer)));
    network.setDelayOneWay('a', 'c', [400, 400]);
    const disk = world.cluster.disk('a');
    disk.failure = 'no space left on device';
    const third = world.client('a').append('k', '3', { budgetMs: 100 });
    world.equal(brief(await world.until(third)), 'QUORUM_TIMEOUT?', 'the third append');
    disk.failure = undefined;
    const { b, c } = world.disks('k');
    world.equal({ b, c }, { b: '123', c: '12' }, 'on the disks then');
    await world.quiet(2000);
    const fourth = world.client('a').append('k', '4');
    world.equal(brief(await world.until(fourth)), '123', 'the fourth append, to');
    await world.quiet(500);
    world.equal(world.disks('k'), { a: '1234', b: '1234', c: '1234' }, 'on the disks in the end');
  },
};
