import { isJoint, Rejected, Unknown } from '../../core/index.ts'
import type { EngineStatus, Failure, Index, Membership, MembershipChange, Milliseconds } from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'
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
 * Handles membership changes in a Byzantine cluster, where no member is trusted to make one alone. Administrators must
 * request the same change on a quorum of the members. On each member, the request goes through these steps:
 *
 * 1. The member publishes its consent, by writing the change into its own metadata (its contact) in the membership.
 * 2. Once a quorum has consented, the engine commits the change.
 * 3. Once the old voters are no longer needed, the change is in force, and the member responds to the request.
 */
export class Consents {
  private readonly core: Core
  /** Carries out a member's update of its own contact, which is how consent is published. */
  private readonly membershipChanges: Pick<MembershipChanges, 'submit'>
  private awaited: readonly Awaited[] = []
  /** The commit index at the last call of `respond`, which shows whether the cluster is making progress. */
  private lastCommitIndex: Index = 0

  constructor(core: Core, membershipChanges: Pick<MembershipChanges, 'submit'>) {
    this.core = core
    this.membershipChanges = membershipChanges
  }

  /** Requests the changes. Returns a rejection if they are refused at once. Otherwise `answer` is called later. */
  submit(changes: readonly MembershipChange[], answer: ChangeAnswer): Rejected | undefined {
    const { options, state, engine, ports } = this.core
    const [change] = changes
    // Consent is given to one change at a time, and a member needs none to update its own contact. Such requests go
    // straight to `MembershipChanges`, which carries out the update and rejects the rest.
    const isPassedOn = change === undefined || changes.length > 1 || change.type === 'update'
    if (isPassedOn) return this.membershipChanges.submit(changes, answer)

    // In a Byzantine cluster, `engine.change` changes nothing, and only says why the change cannot be made. The code
    // `pending` means that nothing but consent is missing. Any other code means that the change is invalid.
    const refused = state.runsEngine ? engine.change(changes) : undefined
    if (refused !== undefined && 'code' in refused && refused.code !== 'pending')
      return new Rejected(refused.message, { code: refused.code === 'not-leader' ? 'no-leader' : refused.code })

    // Step 1: publish the consent. The last line of this method submits it, and `afterPublishing` runs when that has
    // ended. It adds the request to `awaited`, where `respond` waits for steps 2 and 3.
    const consent: MembershipChange = { type: 'update', id: options.self, contact: writeConsent(change) }
    const afterPublishing: ChangeAnswer = (outcome) => {
      // The outcome has a membership if the consent was published. Otherwise it is an error.
      if (!('membership' in outcome)) return answer(outcome)
      if (state.lifecycle.type === 'stopping') return answer(waitsForOthers('stopping'))

      const deadline = ports.clock.now() + options.changes.patience
      this.awaited = [...this.awaited, { change, answer, deadline }]
    }
    // The last argument is the change being consented to. The consent is published only if a healthy quorum would
    // remain after that change.
    return this.membershipChanges.submit([consent], afterPublishing, changes)
  }

  /** Called at the end of each tick. Responds to the changes that are in force or have timed out. */
  respond(): void {
    if (this.awaited.length === 0) return

    const { status } = this.core
    const { committedMembership: membership, decided: commitIndex } = status
    const now = this.core.ports.clock.now()

    // When a change is committed, the old voters may already have voted on a whole window of later entries, by default
    // 256. The new voters take over only after those, which can take long. So the request's timeout (the option
    // `patience`) starts again whenever the commit index advances.
    if (commitIndex > this.lastCommitIndex) {
      const committed = this.awaited.filter(({ change }) => isCommitted(change, membership))
      for (const request of committed) request.deadline = now + this.core.options.changes.patience
    }
    this.lastCommitIndex = commitIndex

    const expiredThrough = now - this.core.syncTimes.extraPatience
    const finished = this.awaited.filter(
      ({ change, deadline }) => isInForce(change, status) || deadline <= expiredThrough,
    )
    this.awaited = this.awaited.filter((request) => !finished.includes(request))

    for (const { change, answer } of finished) {
      if (isInForce(change, status)) answer({ index: commitIndex, membership })
      else answer(unfinishedError(change, membership, 'timeout'))
    }
  }

  /** A member that stops does not wait for the other administrators. */
  stop(): void {
    const { awaited } = this
    this.awaited = []
    for (const { change, answer } of awaited)
      answer(unfinishedError(change, this.core.status.committedMembership, 'stopping'))
  }
}

/**
 * Whether the change is committed and, if it changes the voters, the old voters are no longer needed. They are needed
 * while the membership is joint, which means that it lists both the old and the new voters. They are also needed while
 * the engine is `handingOver`: until the new voters have the change on disk, a power failure could undo it.
 */
function isInForce(change: MembershipChange, { committedMembership, handingOver }: EngineStatus): boolean {
  const needsOldVoters = isJoint(committedMembership) || handingOver === true
  return isCommitted(change, committedMembership) && !(changesVoters(change) && needsOldVoters)
}

/** The error for a request that ends early: its change is committed but not yet in force, or still lacks consent. */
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
