import type { Command, EngineStatus, Index, NodeId, SnapshotId, Term } from '../../../core/index.ts'
import { declareCheck, type Check, type CheckContext } from '../../../simulator/index.ts'
import type { KnownMemberships } from '../store/decided-membership.ts'
import { contestChecks } from './check-names.ts'

interface Decision {
  /** The command's number, or undefined for an entry without one. */
  readonly sequence: number | undefined
  readonly term: Term
  /** The highest term of any entry up to this one. */
  readonly highestTerm: Term
}

interface KnowsMemberships {
  readonly id: NodeId
  readonly status: EngineStatus
  readonly observer: { readonly known: KnownMemberships }
}

function decisionText({ sequence, term }: Pick<Decision, 'sequence' | 'term'>): string {
  return `${sequence === undefined ? 'an entry' : `command ${sequence}`} of term ${term}`
}

/** Checks what the engines report to their state machines, without a look at their state. */
export class DecidedLog {
  /** The decisions, beginning with index 1. */
  private readonly decisions: Decision[] = []
  private readonly indexOfCommand = new Map<number, Index>()
  /** How far each member's state machine is. It has no entry before the first report since its start. */
  private readonly applied = new Map<NodeId, Index>()
  /** The voters of the committed membership, by the decided index of the first member that has reported them. */
  private readonly voters = new Map<Index, readonly NodeId[]>()
  private readonly check: Check

  constructor(context: CheckContext) {
    this.check = declareCheck(context, contestChecks.decisions)
  }

  highestTermAt(index: Index): Term {
    return this.decisions[index - 1]?.highestTerm ?? 0
  }

  /** The index at which a command was decided, if it was. */
  indexOf(sequence: number): Index | undefined {
    return this.indexOfCommand.get(sequence)
  }

  starting(id: NodeId): void {
    this.applied.delete(id)
  }

  decided(id: NodeId, index: Index, term: Term, command: Command | undefined, status: EngineStatus): void {
    const applied = this.appliedBy(id, status)
    this.applied.set(id, index)
    if (index !== applied + 1) this.check.fail(`${id} decides index ${index} after ${applied}`)

    this.confirm(id, index, term, command)
  }

  /** Compares a decision with the earlier one at its index, or records it if it is the first. */
  confirm(id: NodeId, index: Index, term: Term, command: Command | undefined): void {
    const sequence = command?.sequence
    const earlier = this.decisions[index - 1]
    if (earlier === undefined) return this.append(id, index, term, sequence)

    this.check.markInForce()
    if (earlier.sequence === sequence && earlier.term === term) return

    const own = decisionText({ sequence, term })
    const other = decisionText(earlier)
    this.check.fail(`${id} decides ${own} at index ${index}, where ${other} was decided`)
  }

  private append(id: NodeId, index: Index, term: Term, sequence: number | undefined): void {
    const termBefore = this.decisions.at(-1)?.highestTerm ?? 0
    this.decisions.push({ sequence, term, highestTerm: Math.max(termBefore, term) })
    if (sequence === undefined) return

    // A member tells its client that a command is lost once it applies an entry of a later term.
    if (term < termBefore)
      this.check.fail(`${id} decides a command of term ${term} after an entry of term ${termBefore}`)
    if (this.indexOfCommand.has(sequence)) this.check.fail(`${id} decides command ${sequence} for the second time`)
    this.indexOfCommand.set(sequence, index)
  }

  installed(id: NodeId, { index }: SnapshotId): void {
    const applied = this.applied.get(id) ?? 0
    this.applied.set(id, index)
    if (index < applied) this.check.fail(`${id} installs a snapshot at index ${index}, after deciding ${applied}`)
  }

  /** Called after each event at a member. */
  handled(id: NodeId, status: EngineStatus): void {
    const applied = this.appliedBy(id, status)
    this.applied.set(id, applied)
    if (applied !== status.decided) this.check.fail(`${id} has decided ${status.decided}, but reported ${applied}`)
  }

  /** A member drops a peer for good that leaves its committed membership, so all must agree on that at each index. */
  checkMembership({ id, status, observer }: KnowsMemberships): void {
    const { decided, committedMembership, repairing } = status
    // A repair may guess the membership, and a new member knows none at first.
    if (repairing || committedMembership.voters.length === 0) return
    // A segment head may have the membership of a snapshot whose own record a crash has destroyed.
    if ((observer.known.memberships[0]?.index ?? 0) > decided) return

    const own = committedMembership.voters
    const first = this.voters.get(decided) ?? own
    this.voters.set(decided, first)

    const isSame = own.length === first.length && own.every((voter, i) => voter === first[i])
    if (!isSame)
      this.check.fail(
        `at index ${decided}, ${id} has the voters ${own.join(', ')}, and another member ${first.join(', ')}`,
      )
  }

  /** A state machine starts from the engine's snapshot. */
  private appliedBy(id: NodeId, { snapshot }: EngineStatus): Index {
    return this.applied.get(id) ?? snapshot?.index ?? 0
  }
}
