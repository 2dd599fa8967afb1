import type { Index, Membership, NodeId } from '../core/index.ts'
import type { MachineState, Operation } from '../machine/index.ts'
import { mayRaise } from './upgrade/level-support.ts'
import { isMajorityKind, maySwitch, supportersOf } from './upgrade/versions.ts'

// Which operations a member may propose in a cluster that tolerates Byzantine faults. Any proposer may be faulty, so an
// operation is forbidden if it could act in another member's name, or halt the correct members. `ByzantineFilter` skips
// each log entry that has such an operation.

/** What the consensus engine has established about a decided log entry. */
export interface Decided {
  readonly proposer: NodeId
  /** The membership at the entry's log index. Undefined if the engine no longer knows it. */
  readonly membership: Membership | undefined
}

/** Whether the proposer of the entry at `index` has the right to propose this operation. */
export function mayPropose(
  operation: Operation,
  index: Index,
  { proposer, membership }: Decided,
  state: MachineState,
): boolean {
  switch (operation.type) {
    case 'open':
      // A member may open a session, in which it numbers its commands, only for itself.
      return operation.member === proposer
    case 'command': {
      if (precedesFirstVersion(state, membership)) return false

      // The session must be the proposer's. One without an owner has expired, and the machine handles that.
      const owner = state.sessions.owners.get(operation.session)?.member
      return owner === undefined || owner === proposer
    }
    case 'signedCommands':
    case 'orderedQueries':
      // These are batches of calls that a client has signed. Any member may pass them on.
      return !precedesFirstVersion(state, membership)
    case 'digest':
      // A member may report only its own checksum, and only for a state from before this entry.
      return operation.digest.member === proposer && operation.digest.index < index
    case 'upgrade':
      // This switches the cluster to a new version of the machine. Each voter advertises the `kind` of state that its
      // code has for that version, and a member with another kind would stop. So the kind must be the majority's.
      if (membership === undefined || !isMajorityKind(membership, operation.version, operation.kind)) return false
      return maySwitch(membership, operation.version)
    case 'raise':
      // This raises the cluster's level, which says what features of Synod the members may use.
      return membership !== undefined && mayRaise(membership, operation.level)
    case 'performed':
    case 'fire':
    case 'fireInVersion':
    case 'suspendTimers':
    case 'resumeTimers':
    case 'retryTimers':
    case 'dropTimers':
    case 'attemptTimers':
      // PBFT has no effects or timers.
      return false
    case 'run':
    case 'repeat':
      // These belong to `execution: 'leader'`. Under PBFT, the state changes only by commands that all members run.
      return false
    case 'retainKeys':
      // This sets how long idempotency keys are kept. Forbidding it would not help, because a faulty member can also
      // make keys expire by proposing a wrong time. The other members set the retention back.
      return true
    case 'inputs':
    case 'clock':
    case 'compare':
    case 'votes':
    case 'content':
    case 'nothing':
      // Any member may propose these.
      return true
  }
}

/**
 * Whether a new cluster has yet to switch to the first version of the machine. For example, the state starts at version
 * 0, while the members' code has only version 1. A command at this point would halt them all, so it must be skipped.
 *
 * It is not enough that this member's code lacks the state's version, because this member may be the only one with the
 * wrong code. It must then halt at the command, and not skip a command that the others apply. So the command is skipped
 * only if no correct voter is known to support the version.
 */
function precedesFirstVersion(state: MachineState, membership: Membership | undefined): boolean {
  if (state.isSupported || membership === undefined) return false

  // If fewer than a third of the voters claim to support the version, they may all be faulty.
  return 3 * supportersOf(membership, state.version).length < membership.voters.length
}
