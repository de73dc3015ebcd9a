/** Watches follow their user's rules. */
import t from 'tap';
import { latin1, latin1Bytes } from '../../../../src/base/bytes.ts';
import { USERS_KEY } from '../../../../src/base/system-keys.ts';
import { AccessRig } from '../../../service/access/rig.ts';
import { WatchRecorder } from '../../../support/watch-recorder.ts';

const rig = await AccessRig.formed();
const { cluster } = rig;
const setAll = async (value: string): Promise<void> => {
  for (const key of ['a:1', 'b:1'])
    await cluster.until(rig.root().write(latin1Bytes(key), latin1Bytes(value)));
  await cluster.run(100);
};
const setRules = async (rules: string): Promise<void> => {
  await rig.setUser('ann', rules, 'b');
  await cluster.run(1500);
};
await setRules('on >secret ~a:* +get +scan');
await setAll('1');
const ann = await rig.logIn('ann', 'secret');

t.test('a watch needs a login and read access, and never shows a system key', async (t) => {
  t.throws(() => new WatchRecorder(rig.session(), '*'), { code: 'AUTH_REQUIRED' });
  t.throws(() => new WatchRecorder(ann, 'b:1'), { code: 'PERMISSION_DENIED' });
  t.throws(() => new WatchRecorder(rig.root(), latin1(USERS_KEY)), { code: 'BAD_REQUEST' });
  const all = new WatchRecorder(rig.root(), '*');
  await setRules('>another');
  t.strictSame(all.values(), { 'a:1': '1', 'b:1': '1' });
});

t.test('a change of the rules resets a prefix, and ends a watch that is no longer allowed', async (t) => {
  const [prefix, key] = [new WatchRecorder(ann, '*'), new WatchRecorder(ann, 'a:1')];
  await cluster.run(100);
  await setAll('2');
  t.strictSame(prefix.take(), ['reset', 'a:1=1', 'synced', 'a:1=2']);
  await setRules('resetkeys ~b:*');
  t.strictSame(prefix.take(), ['reset', 'b:1=2', 'synced']);
  t.equal(key.error?.code, 'PERMISSION_DENIED');
  const other = new WatchRecorder(ann, 'b:1');
  await setRules('-scan');
  t.strictSame([prefix.error?.code, other.error?.code], ['PERMISSION_DENIED', undefined]);
  await setRules('off');
  t.equal(other.error?.code, 'AUTH_REQUIRED');
});
