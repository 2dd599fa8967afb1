import type { NodeId } from '../../core/index.ts'
import type { Member } from '../../member/index.ts'

type WatchedMember = Pick<Member<never, never, never>, 'watermarks'> & {
  readonly journal: { readonly epoch: number; readonly position: number; readonly durable: number }
}

interface Machines {
  readonly nodes: ReadonlyMap<NodeId, { readonly halted: { readonly code: string } | undefined }>
  readonly schedule: { after(delay: number, event: () => void): void }
  isUp(id: NodeId): boolean
  kill(id: NodeId): void
  start(id: NodeId): void
}

/**
 * Keeps the `revert` faults of a run within what Synod promises to survive (docs/concepts/guarantees.md): the other
 * members must have heard of something that the copy lacks.
 */
export class Reverts {
  private readonly world: Machines
  /** The latest process of each node, even if it has ended. */
  private readonly members = new Map<NodeId, WatchedMember>()
  /** The node that was reverted, and has not recorded that yet. */
  private unnoticed: NodeId | undefined

  constructor(world: Machines) {
    this.world = world
  }

  started(id: NodeId, member: WatchedMember): void {
    this.members.set(id, member)
  }

  isUnnoticed(id: NodeId): boolean {
    if (id !== this.unnoticed) return false
    if (this.members.get(id)?.watermarks?.saved?.isReverted === true) this.unnoticed = undefined
    return this.unnoticed !== undefined
  }

  /**
   * Called after each event. If the copy has also lost the end of its journal, the member begins its repair without
   * halting first. It is restarted, because the invariants can follow it again only from a start.
   */
  changed(id: NodeId): void {
    const member = id === this.unnoticed ? this.members.get(id) : undefined
    if (member?.watermarks?.history.runs.length !== 0 || member.journal.durable === 0) return
    this.unnoticed = undefined
    const { world } = this
    world.schedule.after(0, () => {
      if (!world.isUp(id)) return
      world.kill(id)
      world.start(id)
    })
  }

  /** See `SubjectRun.diskCopied`. */
  diskCopied(id: NodeId): () => boolean {
    const copied = this.members.get(id)
    if (copied?.watermarks?.saved === undefined || this.unnoticed !== undefined) return () => false
    const { epoch, position } = copied.journal
    const knowsMore = ([peer, { watermarks }]: [NodeId, WatchedMember]): boolean => {
      if (peer === id || this.world.nodes.get(peer)?.halted?.code === 'removed') return true
      const seen = watermarks?.saved?.peers.get(id)
      return seen !== undefined && (seen.epoch > epoch || (seen.epoch === epoch && seen.position > position))
    }
    return () => {
      if (this.unnoticed !== undefined || ![...this.members].every(knowsMore)) return false
      this.unnoticed = id
      this.members.set(id, { watermarks: undefined, journal: copied.journal })
      return true
    }
  }
}
