import { isJoint } from 'synod/internal/core'
import type { EngineStatus } from 'synod/internal/core'
import type { Unary } from 'synod/internal/grpc'
import { conditions, isHealthy, readContact } from 'synod/internal/member'
import { primaryOf } from 'synod/internal/protocols/pbft'
import { hexadecimal } from '../../base/identity.ts'
import { decode } from '../../proto/codec.ts'
import { noBytes } from 'synod/internal/wire'
import type { Needs } from '../parts.ts'
import { failInDoubt, refuse } from '../failures.ts'
import { badTransferee, notLeader, slowTransfer } from '../statuses.ts'

// The handler of Maintenance/MoveLeader.

/** How often MoveLeader checks whether the target has become the leader. */
const leaderPollMs = 20

/** How long MoveLeader waits for the new leader, in election timeouts. */
const transferTimeoutInElections = 3

/** Responds when the target has become the leader. As in etcd, only the leader accepts this call. */
export function moveLeader(etcd: Needs<'config' | 'member'>, call: Unary, message: Uint8Array): void {
  const target = hexadecimal(decode('MoveLeaderRequest', message).target)
  const { replica, identity } = etcd.member
  if (!replica.status.leading) return refuse(call, notLeader)

  const { voters } = replica.status.committedMembership
  if (!voters.includes(target)) return refuse(call, badTransferee)

  // A leader that names itself has nothing to transfer, and gets its response from the first poll.
  if (target !== identity.self) {
    const hasBegun = replica.transfer(target)
    if (!hasBegun) return refuse(call, badTransferee, explainFailedTransfer(etcd, target))
  }

  const deadline = performance.now() + transferTimeoutInElections * etcd.config.electionTimeout
  const poll = (): void => {
    if (call.cancelled) return
    // The response is empty, without even a header, as in etcd.
    if (replica.status.leader === target) return call.respond(noBytes)

    // `refuse` would tell the client that nothing has happened, but the target may still take over later.
    if (performance.now() > deadline) return failInDoubt(call, slowTransfer)

    setTimeout(poll, leaderPollMs).unref()
  }
  poll()
}

/** Says why leadership cannot move to `target`, or returns undefined if no reason is known. */
function explainFailedTransfer(
  { member: { replica, faultModel } }: Needs<'member'>,
  target: string,
): string | undefined {
  const condition = replica.health.view().members.find(({ id }) => id === target)?.condition
  if (condition !== undefined && !isHealthy(condition)) {
    const { name } = readContact(replica.status.membership.contacts[target])
    return `member ${name || target} ${conditions[condition].text}: fix it first, or choose a healthy voter`
  }

  return faultModel.isByzantine ? describeNextPrimary(replica.status) : undefined
}

/** In PBFT, the leader (the "primary") cannot be chosen: each new term passes the role to the next replica in order. */
function describeNextPrimary({ term, membership }: EngineStatus): string {
  // During a membership change, which is when a membership is "joint", the order is still that of the old voters.
  const replicas = isJoint(membership) ? membership.outgoing : membership.voters
  const next = primaryOf({ replicas }, term + 1)
  const { name } = readContact(membership.contacts[next])
  const nameSuffix = name === '' ? '' : ` (${name})`
  return `with PBFT, leadership rotates, and the next one is ${next}${nameSuffix}`
}
