import type { NodeId } from '../../../core/index.ts'
import type { Member } from '../../../member/index.ts'
import type { Check } from '../../../simulator/index.ts'

/** How far a journal has got. Places are ordered by epoch first, and then by byte position. */
interface JournalPlace {
  readonly epoch: number
  readonly position: number
}

type WatchedMember = Pick<Member<never, never, never>, 'watermarks'> & {
  readonly journal: JournalPlace & { readonly durable: number }
  readonly state: { readonly runsEngine: boolean }
}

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
  /** Whether it takes more than one witness to convince a member. */
  readonly isByzantine: boolean
  /** Returns the number of records that a member's engine has persisted, in all incarnations. */
  persisted(id: NodeId): number
}

/** A revert that its member has not recorded yet. */
interface Unnoticed {
  readonly id: NodeId
  /** The peers that have saved a watermark beyond the copy. */
  readonly witnesses: readonly NodeId[]
  /** Whether the engine has lost no record, so that the member can safely work with the other peers. */
  readonly isHarmless: boolean
}

/**
 * A "revert" is a fault in which a member's disk is replaced by an older copy, as when a virtual machine is restored.
 * Each member saves a watermark of how far each peer's journal had got. A peer whose watermark is beyond the copy is a
 * "witness": when they connect, the reverted member must notice its loss.
 *
 * This class keeps the reverts of a simulated run within what Synod promises to survive (docs/concepts/failures.md).
 * Either all other members are witnesses, or the copy lacks no vote and no entry. It also checks that a reverted member
 * never accepts a connection from a witness and carries on.
 */
export class Reverts {
  private readonly context: RevertsContext
  /** The latest process of each node, even if it has ended. */
  private readonly members = new Map<NodeId, WatchedMember>()
  private unnoticed: Unnoticed | undefined

  constructor(context: RevertsContext) {
    this.context = context
  }

  started(id: NodeId, member: WatchedMember): void {
    this.members.set(id, member)
  }

  /**
   * Whether this member was reverted, and has not yet recorded that on its disk. If it has recorded it by now, this
   * call also forgets the revert.
   */
  isUnnoticed(id: NodeId): boolean {
    if (id !== this.unnoticed?.id) return false
    if (this.members.get(id)?.watermarks?.saved?.isReverted === true) this.unnoticed = undefined
    return this.unnoticed !== undefined
  }

  /** Whether the member's engine has lost records, and does not know it yet. */
  hasUnnoticedLoss(id: NodeId): boolean {
    return this.isUnnoticed(id) && this.unnoticed?.isHarmless === false
  }

  /** Called after each event. */
  changed(id: NodeId): void {
    const { unnoticed } = this
    if (unnoticed === undefined || !this.isUnnoticed(unnoticed.id)) return

    if (unnoticed.witnesses.includes(id)) this.checkWitness(id, unnoticed.id)
    if (id === unnoticed.id) this.restartIfRepairing(id)
  }

  /** Fails if the reverted member has accepted this witness's connection, and still handles messages. */
  private checkWitness(witness: NodeId, reverted: NodeId): void {
    const { world, check } = this.context
    const machine = world.nodes.get(witness)
    // A witness whose own disk is damaged may have lost its evidence.
    if (machine === undefined || machine.disk.isDamaged) return

    // A member that has noticed the revert ignores all messages while it records that, whoever connects to it.
    const handlesMessages = this.members.get(reverted)?.state.runsEngine === true

    check.markInForce()
    if (handlesMessages && machine.welcomedBy.has(reverted))
      check.fail(`${reverted} runs on an older copy of its disk, but accepted ${witness}, which has seen later writes`)
  }

  /**
   * If the copy has also lost the end of its journal, the member begins its repair without halting first. It is
   * restarted, because the invariants can follow it again only from a start.
   */
  private restartIfRepairing(id: NodeId): void {
    const member = this.members.get(id)
    // The member has written to its journal, and its watermarks list no earlier process (`runs`).
    const isRepairing = member?.watermarks?.history.runs.length === 0 && member.journal.durable !== 0
    if (!isRepairing) return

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
   * every peer is a witness by then, the function records the revert and returns true. If it returns false, the
   * simulator must leave the disk alone.
   */
  diskCopied(id: NodeId): () => boolean {
    const place = this.placeOfCopy(id)
    if (place === undefined) return () => false

    return () => this.areAllWitnesses(id, place) && this.revert(id, place, { isHarmless: false })
  }

  /**
   * Like `diskCopied`, for a fault that copies the disk of a stopped member. It also allows a revert with only one
   * witness, if the engine has persisted nothing since the copy and the cluster is not Byzantine.
   */
  diskCopiedWhileDown(id: NodeId): () => boolean {
    const { context } = this
    const place = this.placeOfCopy(id)
    const persisted = context.persisted(id)
    if (place === undefined) return () => false

    return () => {
      if (this.areAllWitnesses(id, place)) return this.revert(id, place, { isHarmless: false })

      const isHarmless = context.persisted(id) === persisted
      const willBeNoticed = !context.isByzantine && this.witnessesOf(id, place).length > 0
      return isHarmless && willBeNoticed && this.revert(id, place, { isHarmless })
    }
  }

  /**
   * Returns the place at which a copy of the journal would end now. Returns undefined if no revert to it is allowed:
   * the member has saved no watermarks, and so could not notice one, or another revert is still unnoticed.
   */
  private placeOfCopy(id: NodeId): JournalPlace | undefined {
    const member = this.members.get(id)
    if (member?.watermarks?.saved === undefined || this.unnoticed !== undefined) return undefined

    const { epoch, position } = member.journal
    return { epoch, position }
  }

  /** Returns the members whose saved watermark of `id` is beyond this place. */
  private witnessesOf(id: NodeId, { epoch, position }: JournalPlace): NodeId[] {
    const knowsMore = ({ watermarks }: WatchedMember): boolean => {
      const seen = watermarks?.saved?.peers.get(id)
      return seen !== undefined && (seen.epoch > epoch || (seen.epoch === epoch && seen.position > position))
    }

    return [...this.members].filter(([, member]) => knowsMore(member)).map(([peer]) => peer)
  }

  private areAllWitnesses(id: NodeId, place: JournalPlace): boolean {
    const witnesses = this.witnessesOf(id, place)
    const isRemoved = (peer: NodeId): boolean => this.context.world.nodes.get(peer)?.halted?.code === 'removed'

    return [...this.members.keys()].every((peer) => peer === id || isRemoved(peer) || witnesses.includes(peer))
  }

  /** Records a revert, and returns true. Returns false if another is still unnoticed, because only one may be. */
  private revert(id: NodeId, place: JournalPlace, { isHarmless }: Pick<Unnoticed, 'isHarmless'>): boolean {
    if (this.unnoticed !== undefined) return false

    this.unnoticed = { id, witnesses: this.witnessesOf(id, place), isHarmless }
    // Until the member starts again, a stand-in replaces its last process, whose watermarks are gone with the disk.
    this.members.set(id, { watermarks: undefined, journal: { ...place, durable: 0 }, state: { runsEngine: false } })
    return true
  }
}
