/** Builds the atomic operation that stores a value of any type. */
import { isCollection, type Value } from '../../collections/collection.ts';
import type { SetArgs } from '../../ops/keys.ts';
import type { Operation } from '../../ops/table.ts';
import type { GatewayHost } from '../host.ts';

/** @throws KvError if the cluster cannot store this collection. */
export function setOperation(
  { service }: GatewayHost,
  value: Value,
  options: Omit<SetArgs, 'value'>,
): Extract<Operation, { readonly op: 'set' | 'setCollection' }> {
  return isCollection(value)
    ? service.collections.setOperation({ ...options, value: value.encode() })
    : { op: 'set', value, ...options };
}
