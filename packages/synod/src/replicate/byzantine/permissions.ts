import type { Index, Membership, NodeId } from '../../core/index.ts'
import type { MachineState, Operation } from '../../machine/index.ts'
import { mayRaise } from '../upgrade/level-support.ts'
import { isMajorityKind, maySwitch, supportersOf } from '../upgrade/versions.ts'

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

      // The session must be the proposer's. A session without an owner has expired. Its commands may pass, because the
      // machine itself deals with expired sessions.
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
      // Under PBFT, commands always run on every member. Release 0.2.0 cannot read this field, and skips the entry too.
      if (operation.execution !== undefined) return false
      // This switches the cluster to a new version of the machine. Each voter advertises the `kind` of state that its
      // code has for that version, and a member with another kind would stop. So the kind must be the majority's.
      if (membership === undefined || !isMajorityKind(membership, operation.version, operation.kind)) return false
      // In addition, no voter may be known to lack the version, and a majority must have it.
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
      // `performed` marks an effect as done, and the others manage timers. PBFT has neither effects nor timers.
      return false
    case 'run':
    case 'part':
    case 'repeat':
    case 'setExecution':
    case 'lock':
    case 'unlock':
      // These belong to runs. Under PBFT, the state changes only by commands that all members run.
      return false
    case 'beginLineage':
      // PBFT has no archive.
      return false
    case 'retainKeys':
      // This sets how long idempotency keys are kept. A faulty member can make keys expire with it, until the other
      // members set the retention back. It could also use any key first, or fill their table.
      return true
    case 'inputs':
    case 'clock':
    case 'compare':
    case 'votes':
    case 'content':
    case 'nothing':
      // Any member may propose these. `inputs` reports the proposer's own clock, and supplies the random seed for the
      // commands of its entry. `nothing` is skipped. The other four are notes, which are messages to the peers.
      return true
  }
}

/**
 * Whether a new cluster has yet to switch to the first version of the machine. For example, the state starts at version
 * 0, while the members' code has only version 1. A command at this point would halt them all, so it must be skipped.
 *
 * Two conditions must hold:
 *
 * - This member's code cannot run the state's version (`isSupported` is false).
 * - No correct voter is known to support that version either. Otherwise this member may be the only one with the wrong
 *   code. It must then halt at the command, and not skip a command that the others apply.
 */
function precedesFirstVersion(state: MachineState, membership: Membership | undefined): boolean {
  if (state.isSupported || membership === undefined) return false

  // If fewer than a third of the voters claim to support the version, they may all be faulty.
  return 3 * supportersOf(membership, state.version).length < membership.voters.length
}
