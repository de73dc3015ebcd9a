/** Loads the slot map, and loads it again only when the overview shows that it has changed. */
import { useRef } from 'preact/hooks';
import type { Overview } from '../../../../src/base/overview.ts';
import type { SlotMap } from '../../../../src/base/slot-map.ts';
import { requestJson } from '../../api/client.ts';
import { type Resource, useResource } from '../../api/use-resource.ts';
import { SlotIndex } from './slot-index.ts';
import { slotMapVersion } from './slot-map-version.ts';

/** The shortest time between two requests. */
const CHECK_EVERY_MS = 2000;

export function useSlotIndex(overview: Overview): Resource<SlotIndex> {
  const wanted = useRef('');
  wanted.current = slotMapVersion(overview);
  const loaded = useRef<{ version: string; index: SlotIndex }>(undefined);
  const load = async (signal: AbortSignal): Promise<SlotIndex> => {
    const version = wanted.current;
    if (loaded.current?.version !== version)
      loaded.current = {
        version,
        index: new SlotIndex(await requestJson<SlotMap>('v1/slots?compact', { signal })),
      };
    return loaded.current.index;
  };
  return useResource(load, [], CHECK_EVERY_MS);
}
