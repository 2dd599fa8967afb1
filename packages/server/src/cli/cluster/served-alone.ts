import { reportedFaultModel } from 'synod/internal/assembly/names'
import type { StatusResponse } from '../../proto/message-types.ts'

/** With PBFT, a member that is alone in requesting a view change reports no leader, but the others still serve it. */
export function isServedAlone({ engine, leader, errors }: StatusResponse): boolean {
  return reportedFaultModel(engine).isByzantine && leader === 0n && !errors.includes('etcdserver: no leader')
}
