import { isJoint, Rejected, Unknown } from '../../core/index.ts'
import type { EngineStatus, Failure, Index, Membership, MembershipChange, Milliseconds } from '../../core/index.ts'
import type { MemberCore } from '../member-core.ts'
import { writeConsent } from './consent.ts'
import { changesVoters, notInForce, type ChangeAnswer, type MembershipChanges } from './membership-changes.ts'

type Core = Pick<MemberCore, 'ports' | 'options' | 'state' | 'engine' | 'status' | 'syncTimes'>

/** A change to which this member has consented, and which waits for the other members' consent. */
interface Awaited {
  readonly change: MembershipChange
  readonly answer: ChangeAnswer
  deadline: Milliseconds
}

/**
 * Membership changes in a Byzantine cluster. When its administrator requests one, a member publishes its consent. It
 * responds once enough other members have consented too and the change is in force.
 */
export class Consents {
  private readonly core: Core
  private readonly changes: Pick<MembershipChanges, 'submit'>
  private awaited: readonly Awaited[] = []
  /** The commit index at the last call of `respond`, which shows whether the cluster is making progress. */
  private lastDecided: Index = 0

  constructor(core: Core, changes: Pick<MembershipChanges, 'submit'>) {
    this.core = core
    this.changes = changes
  }

  /** Requests the changes. Returns a rejection if they are refused at once. Otherwise `answer` is called later. */
  submit(changes: readonly MembershipChange[], answer: ChangeAnswer): Rejected | undefined {
    const { options, state, engine, ports } = this.core
    const [change] = changes
    // Only a single change that adds, promotes or removes a member needs consent. Anything else takes the usual path.
    const isPassedOn = change === undefined || changes.length > 1 || change.type === 'update'
    if (isPassedOn) return this.changes.submit(changes, answer)

    // A Byzantine engine does not make the change here, but only checks it. `pending` means that an earlier change is
    // still in progress, which does not prevent consenting.
    const refused = state.runsEngine ? engine.change(changes) : undefined
    if (refused !== undefined && 'code' in refused && refused.code !== 'pending')
      return new Rejected(refused.message, { code: refused.code === 'not-leader' ? 'no-leader' : refused.code })

    // A member publishes its consent by updating its own contact (metadata).
    const consent: MembershipChange = { type: 'update', id: options.self, contact: writeConsent(change) }
    const awaitOthers: ChangeAnswer = (outcome) => {
      // An outcome without a membership is the failure to publish the consent.
      if (!('membership' in outcome)) return answer(outcome)
      if (state.lifecycle.type === 'stopping') return answer(waitsForOthers('stopping'))

      this.awaited = [...this.awaited, { change, answer, deadline: ports.clock.now() + options.changes.patience }]
    }
    return this.changes.submit([consent], awaitOthers, changes)
  }

  /** Called at the end of each tick. Responds to the changes that are in force or have timed out. */
  respond(): void {
    if (this.awaited.length === 0) return

    const { status } = this.core
    const { committedMembership: membership, decided: index } = status
    const now = this.core.ports.clock.now()

    // New voters take over only after hundreds of decisions. A committed change therefore gets a new timeout
    // (`patience`) for as long as decisions continue.
    if (index > this.lastDecided) {
      const committed = this.awaited.filter(({ change }) => isCommitted(change, membership))
      for (const request of committed) request.deadline = now + this.core.options.changes.patience
    }
    this.lastDecided = index

    // Requests get more time while the disks are slow.
    const expired = now - this.core.syncTimes.extraPatience
    const due = this.awaited.filter(({ change, deadline }) => isInForce(change, status) || deadline <= expired)
    this.awaited = this.awaited.filter((request) => !due.includes(request))

    for (const { change, answer } of due)
      answer(isInForce(change, status) ? { index, membership } : unfinishedError(change, membership, 'timeout'))
  }

  /** A member that stops does not wait for the other administrators. */
  stop(): void {
    const { awaited } = this
    this.awaited = []
    for (const { change, answer } of awaited)
      answer(unfinishedError(change, this.core.status.committedMembership, 'stopping'))
  }
}

/** Whether the change is committed, and the old voters are no longer needed, even after a power failure. */
function isInForce(change: MembershipChange, { committedMembership, handingOver }: EngineStatus): boolean {
  const needsOldVoters = isJoint(committedMembership) || handingOver === true
  return isCommitted(change, committedMembership) && !(changesVoters(change) && needsOldVoters)
}

function unfinishedError(change: MembershipChange, membership: Membership, code: 'timeout' | 'stopping'): Failure {
  return isCommitted(change, membership) ? notInForce(code) : waitsForOthers(code)
}

function isCommitted({ type, id }: MembershipChange, { voters, learners }: Membership): boolean {
  if (type === 'promote') return voters.includes(id)

  const isMember = voters.includes(id) || learners.includes(id)
  return type === 'remove' ? !isMember : isMember
}

function waitsForOthers(code: 'timeout' | 'stopping'): Failure {
  const message =
    'this member has consented, but the change needs a quorum: request the same change on the other members'
  return new Unknown(message, { code })
}
