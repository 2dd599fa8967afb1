import { reportedFaultModel } from 'synod/internal/assembly/names'
import type { StatusResponse } from '../../proto/message-types.ts'

/**
 * Whether this member serves clients although its status names no leader (`leader` is 0).
 *
 * That happens with PBFT, the Byzantine engine, when only this member has asked to replace the leader. The member stops
 * following that leader, but the others carry on, and they still process its clients' requests. A member that really
 * cannot serve differs in that it also lists "no leader" among its errors.
 */
export function isServedAlone({ engine, leader, errors }: StatusResponse): boolean {
  const isPbft = reportedFaultModel(engine).isByzantine
  return isPbft && leader === 0n && !errors.includes('etcdserver: no leader')
}
