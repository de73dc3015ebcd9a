/** The check that keeps other tests from taking an error reply for success. */
import t from 'tap';
import { succeeded } from './resp-client.ts';

t.test('a reply without an error passes', async (t) => {
  for (const reply of ['+OK', ':-1', '$-1', '*-1', '[]', '[:-2, $-1]', '"-ERR"', '["a\\", -b", "[-c"]'])
    t.equal(succeeded(reply), reply);
});

t.test('an error, also inside a reply, or a closed connection throws', async (t) => {
  for (const reply of ['-ERR no', '!"ERR no"', '[-BUSY]', '[+OK, -WRONGTYPE no]', '{"a": -ERR no}', 'closed'])
    t.throws(() => succeeded(reply), /the command failed/, reply);
});
