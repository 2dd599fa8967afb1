import { reportedFaultModel } from 'synod/internal/assembly/names'
import type { StatusResponse } from '../../proto/message-types.ts'

/**
 * Whether this member serves clients although its status names no leader (`leader` is 0).
 *
 * That happens with PBFT when the member alone has asked for a view change. It then follows no primary, but the others
 * continue in the old view and still serve it. A member that really cannot serve also reports "no leader" as an error.
 */
export function isServedAlone({ engine, leader, errors }: StatusResponse): boolean {
  return reportedFaultModel(engine).isByzantine && leader === 0n && !errors.includes('etcdserver: no leader')
}
