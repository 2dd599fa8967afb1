/**
 * Implements `Replicated.transferLeadership`.
 *
 * @module
 */
import { Rejected, Unknown, type NodeId } from '../../core/index.ts'
import { conditions, isHealthy } from '../../member/index.ts'
import type { MachineMember } from '../base/local-member.ts'
import { nameOf } from '../base/names.ts'
import type { Replica } from '../replica.ts'
import { idOf } from './membership.ts'

/** How many election timeouts a transfer may take. The engine gives up after one, and an election may follow. */
const electionTimeoutsMax = 5

/**
 * Transfers leadership, by default to any voter, and waits until the successor leads. Throws `Rejected` if no
 * transfer has begun, and `Unknown` if one may still succeed.
 */
export async function transferLeadership(replica: Replica, name: string | undefined): Promise<void> {
  const { local, member } = replica
  const to = name === undefined ? undefined : idOf(replica, name)

  const isDone = (): boolean => {
    const { leader } = local.status
    return to === undefined ? leader !== undefined && leader !== local.self : leader === to
  }
  const { refusal } = local
  if (refusal !== undefined) throw refusal
  if (isDone()) return

  const { leading, leader, membership } = local.status
  if (!leading) {
    const advice = leader === undefined ? 'no leader is known' : `call this on member ${nameOf(leader, membership)}`
    throw new Rejected(`only the leader can transfer leadership: ${advice}`, { code: 'no-leader' })
  }
  if (to !== undefined && !membership.voters.includes(to))
    throw new Rejected(`member ${nameOf(to, membership)} does not vote, so it cannot lead`, { code: 'no-voters' })

  // If the member stops meanwhile, the result is a failure instead of a boolean. The wait below then ends at once.
  const hasBegun = await local.call<boolean>((settle) => settle(member.transfer(to)))
  if (hasBegun === false) throw new Rejected(whyNoSuccessor(member, to), { code: 'no-voters' })

  const hasSucceeded = await local.waitFor(isDone, local.now() + electionTimeoutsMax * local.electionTimeout)
  if (hasSucceeded) return

  const whyStopped = local.refusal?.message
  throw whyStopped === undefined
    ? new Unknown('the successor has not taken over in time', { code: 'timeout' })
    : new Unknown(whyStopped, { code: 'stopping' })
}

/** Explains why the member has refused to begin a transfer of leadership. */
function whyNoSuccessor({ health, engine, status }: MachineMember, to: NodeId | undefined): string {
  if (to === undefined) return 'no other voter can take over'

  const problem = `member ${nameOf(to, status.membership)} cannot take over`
  const condition = health.view().members.find(({ id }) => id === to)?.condition
  if (condition !== undefined && !isHealthy(condition))
    return `${problem}, because it ${conditions[condition].text}: fix it first, or choose a healthy voter`

  const reason = engine.faultModel.isByzantine ? ': with PBFT, only the next member in turn can' : ' now: try again'
  return problem + reason
}
