import type { NodeId } from '../../../core/index.ts'
import type { Check } from '../../../simulator/index.ts'
import {
  blankMember,
  hasMarkedDisk,
  isRepairingLostEnd,
  witnessesOf,
  type JournalPlace,
  type WatchedMember,
} from './revert-evidence.ts'

// A "revert" is a fault in which a member's disk is replaced by an older copy, as when a virtual machine is restored.
// The member cannot tell from its own disk. So each member saves "watermarks", which say how far each peer's journal
// had got. A peer whose watermark is beyond the copy is a "witness". When the reverted member connects to a witness, it
// must notice its loss, and mark its disk as reverted. For example:
//
// 1. c's disk is copied when its journal is at position 100.
// 2. c writes up to position 300, and a and b save that as their watermark of c. Both are now witnesses.
// 3. c restarts on the copy. The revert is "unnoticed" from here on.
// 4. c connects to a, and learns that it had reached 300. It marks its disk, which ends the unnoticed revert.

/** The parts of a simulated machine that are read here. */
interface Machine {
  readonly halted: { readonly code: string } | undefined
  /** The peers that have accepted this machine's handshake since it last started. */
  readonly welcomedBy: ReadonlySet<NodeId>
  readonly disk: { readonly isDamaged: boolean }
}

interface Machines {
  readonly nodes: ReadonlyMap<NodeId, Machine>
  readonly schedule: { after(delay: number, event: () => void): void }
  isUp(id: NodeId): boolean
  kill(id: NodeId): void
  start(id: NodeId): void
}

/** What `Reverts` needs from its run. */
export interface RevertsContext {
  readonly world: Machines
  readonly check: Check
  /** In a Byzantine cluster a witness may lie, so it takes more than one to convince a member. */
  readonly isByzantine: boolean
  /** Returns the number of records that a member's engine has persisted, in all incarnations. */
  persisted(id: NodeId): number
}

/** A revert for which the member has not marked its disk yet. */
interface Unnoticed {
  readonly id: NodeId
  /** The peers that have saved a watermark beyond the copy. */
  readonly witnesses: readonly NodeId[]
  /** True if the copy lacks none of the engine's records, and so no vote and no log entry. */
  readonly isHarmless: boolean
}

/**
 * Does two jobs for a simulated run:
 *
 * - It allows only the reverts that Synod promises to survive (docs/concepts/failures.md): either all other members are
 *   witnesses, or the copy lacks no vote and no entry. The simulator asks through `diskCopied`.
 * - It checks that a reverted member never accepts a connection from a witness and carries on. See `changed`.
 */
export class Reverts {
  private readonly context: RevertsContext
  /** The latest process of each node, even if it has ended. */
  private readonly members = new Map<NodeId, WatchedMember>()
  /** At most one revert may be unnoticed at a time. */
  private unnoticed: Unnoticed | undefined

  constructor(context: RevertsContext) {
    this.context = context
  }

  started(id: NodeId, member: WatchedMember): void {
    this.members.set(id, member)
  }

  /**
   * Whether this member was reverted, and has not yet marked its disk accordingly. Nothing tells this class when a
   * member marks its disk, so this method also looks for the mark, and then ends the unnoticed revert.
   */
  isUnnoticed(id: NodeId): boolean {
    if (id !== this.unnoticed?.id) return false

    if (hasMarkedDisk(this.members.get(id))) this.unnoticed = undefined
    return this.unnoticed !== undefined
  }

  /** Whether the member's engine has lost records, and does not know it yet. */
  hasUnnoticedLoss(id: NodeId): boolean {
    return this.isUnnoticed(id) && this.unnoticed?.isHarmless === false
  }

  /** Called after each event, with the node at which it happened. */
  changed(id: NodeId): void {
    const { unnoticed } = this
    if (unnoticed === undefined || !this.isUnnoticed(unnoticed.id)) return

    if (unnoticed.witnesses.includes(id)) this.checkWitness(id, unnoticed.id)
    if (id === unnoticed.id) this.restartIfRepairing(id)
  }

  /** Fails if the reverted member has accepted this witness's connection, and still handles messages. */
  private checkWitness(witness: NodeId, reverted: NodeId): void {
    const { world, check } = this.context
    const witnessMachine = world.nodes.get(witness)
    // A witness whose own disk is damaged may have lost its evidence.
    if (witnessMachine === undefined || witnessMachine.disk.isDamaged) return

    // It is fine to accept the connection after noticing the revert. The member then stops its engine, and ignores all
    // messages while it marks its disk.
    const handlesMessages = this.members.get(reverted)?.state.runsEngine === true

    // Tell the simulator that this run has put the check to the test.
    check.markInForce()

    // The witness is "welcomed by" the reverted member once that member has accepted its handshake.
    const hasAcceptedWitness = witnessMachine.welcomedBy.has(reverted)
    if (handlesMessages && hasAcceptedWitness)
      check.fail(`${reverted} runs on an older copy of its disk, but accepted ${witness}, which has seen later writes`)
  }

  /**
   * A reverted member normally notices the revert, halts, and is repaired after its next start. But if the copy has
   * also lost the end of its journal, the member knows at once that it lacks data, and goes straight into a repair.
   *
   * This method restarts such a member, because the run's invariants can resume checking a reverted member only when it
   * starts.
   */
  private restartIfRepairing(id: NodeId): void {
    if (!isRepairingLostEnd(this.members.get(id))) return

    this.unnoticed = undefined

    const { world } = this.context
    world.schedule.after(0, () => {
      if (!world.isUp(id)) return
      world.kill(id)
      world.start(id)
    })
  }

  /**
   * Called when a disk is copied. Returns a function that the simulator calls when it wants to revert to that copy. If
   * every peer is a witness by then, the function begins to track the revert and returns true. If it returns false, the
   * simulator must leave the disk alone.
   */
  diskCopied(id: NodeId): () => boolean {
    const place = this.placeOfCopy(id)
    if (place === undefined) return () => false

    return () => {
      if (!this.areAllWitnesses(id, place)) return false
      return this.tryRevert(id, place, { isHarmless: false })
    }
  }

  /**
   * Like `diskCopied`, for a fault that copies the disk of a stopped member. This also allows a harmless revert, where
   * the engine has persisted nothing since the copy. One witness is enough for that, unless the cluster is Byzantine.
   */
  diskCopiedWhileDown(id: NodeId): () => boolean {
    const { context } = this
    const place = this.placeOfCopy(id)
    const persistedAtCopy = context.persisted(id)
    if (place === undefined) return () => false

    return () => {
      if (this.areAllWitnesses(id, place)) return this.tryRevert(id, place, { isHarmless: false })

      const isHarmless = context.persisted(id) === persistedAtCopy
      const willBeNoticed = !context.isByzantine && witnessesOf(id, place, this.members).length > 0
      if (isHarmless && willBeNoticed) return this.tryRevert(id, place, { isHarmless })
      return false
    }
  }

  /**
   * Returns the place at which a copy of the journal would end now. Returns undefined if no revert to it is allowed:
   * the member has saved no watermarks, and so could not notice one, or another revert is still unnoticed.
   */
  private placeOfCopy(id: NodeId): JournalPlace | undefined {
    const member = this.members.get(id)
    if (member?.watermarks?.saved === undefined || this.unnoticed !== undefined) return undefined

    // The epoch counts the member's starts, and the position says how far it has written.
    const { epoch, position } = member.journal
    return { epoch, position }
  }

  /** Whether every peer that is still in the cluster has saved a watermark of `id` beyond this place. */
  private areAllWitnesses(id: NodeId, place: JournalPlace): boolean {
    const witnesses = witnessesOf(id, place, this.members)
    const isRemoved = (peer: NodeId): boolean => this.context.world.nodes.get(peer)?.halted?.code === 'removed'

    return [...this.members.keys()].every((peer) => peer === id || isRemoved(peer) || witnesses.includes(peer))
  }

  /** Begins to track a revert, and returns true. Returns false instead if another revert is still unnoticed. */
  private tryRevert(id: NodeId, place: JournalPlace, { isHarmless }: Pick<Unnoticed, 'isHarmless'>): boolean {
    if (this.unnoticed !== undefined) return false

    this.unnoticed = { id, witnesses: witnessesOf(id, place, this.members), isHarmless }
    // The member's last process knew things that the copy lacks. Until it starts again, an empty stand-in replaces it.
    this.members.set(id, blankMember(place))
    return true
  }
}
