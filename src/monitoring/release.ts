/** The release that a node runs. Two releases report the version of their predecessor, so other fields tell them apart. */
import type { ReportedStatus } from '../base/node-status.js';
import { numberOf } from './status-fields.js';

const FEATURE_LEVEL_OF_0_4_0 = 7;

/** Such as `0.5.0`. Undefined if the status has no version. */
export function releaseOf({ software, featureLevel, clock }: ReportedStatus): string | undefined {
  const reported = software?.replace(/^.*\//, '');
  if (reported === '0.3.0' && numberOf(featureLevel?.supported) >= FEATURE_LEVEL_OF_0_4_0) return '0.4.0';
  if (reported === '0.1.0' && clock !== undefined) return '0.2.0';
  return reported;
}
