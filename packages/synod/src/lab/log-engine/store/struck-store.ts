import type { MemberWithLeases } from '../../../assembly/index.ts'
import { crc32, openFrame, present, type NodeId } from '../../../core/index.ts'
import { readPeerMessage } from '../../../member/index.ts'
import type { CurrentRoles, Moment, StrikeTarget, World } from '../../../simulator/index.ts'
import type { StoreContext } from '../../../store/index.ts'
import type { MayRepair } from '../checks/durability-invariants.ts'
import type { TestedEngine } from '../tested-engine.ts'
import { JournalTail } from './journal-tail.ts'
import { Moments } from './moments.ts'
import type { Reverts } from './reverts.ts'
import type { SimulatedStore } from './simulated-store.ts'

/** If a member has this many reads in flight, a strike starts no further one, because it would only wait with them. */
const readsInFlightMax = 6

/** The callbacks of a read whose result is not needed. */
const ignoreResult: StoreContext = { applied: () => undefined, readable: () => undefined, failed: () => undefined }

/**
 * A "strike" is a short sequence of faults that the simulator starts at a particular moment, such as just after an
 * election. This class is the store's side of that. It tells the simulator when such moments come, and performs the
 * steps of a strike that need access to a member.
 *
 * `world.act(id, call)` runs the call as an event of that member's process.
 */
export class StruckStore<Message, Durable> implements StrikeTarget {
  /** Detects the moments, and tracks who has which role, such as the leader. */
  readonly moments: Moments = new Moments()
  private readonly world: World<MemberWithLeases<Message, Durable, StoreContext>>
  private readonly tested: Pick<TestedEngine<Message, Durable, MayRepair>, 'engine' | 'isRepairReport'>
  /** Decides whether a member's disk may be replaced by an older copy. */
  private readonly reverts: Reverts
  /** The Byzantine members. They report no moments, and get no reads. */
  private readonly liars: ReadonlySet<NodeId>
  /** For each member, where the last syncs of its journal ended. */
  private readonly tails = new Map<NodeId, JournalTail>()
  /** The store of each member's latest process. */
  private readonly stores = new Map<NodeId, SimulatedStore>()

  constructor(
    world: StruckStore<Message, Durable>['world'],
    tested: StruckStore<Message, Durable>['tested'],
    reverts: Reverts,
    liars: ReadonlySet<NodeId>,
  ) {
    this.world = world
    this.tested = tested
    this.reverts = reverts
    this.liars = liars
  }

  /** Called whenever a member's process starts. */
  started(id: NodeId, { journal }: MemberWithLeases<Message, Durable, StoreContext>, store: SimulatedStore): void {
    this.tails.set(id, new JournalTail(journal))
    this.stores.set(id, store)
  }

  /** Called after each event at a member. */
  observe(id: NodeId): void {
    const { member } = this.world.node(id)
    this.tails.get(id)?.observe()
    if (member?.state.runsEngine === true && !this.liars.has(id)) this.moments.observe(id, member)
  }

  onMoment(listener: (moment: Moment, id: NodeId) => void): void {
    this.moments.listener = listener
  }

  roles(): CurrentRoles {
    return this.moments.roles
  }

  isBoundToProcess(frame: Uint8Array): boolean {
    const { tested } = this
    if (tested.isRepairReport === undefined) return false

    const peerMessage = readPeerMessage(openFrame(frame, crc32), tested.engine.codec)
    return peerMessage.type === 'protocol' && tested.isRepairReport(peerMessage.message)
  }

  /** Asks the leader, if it is up, to transfer its leadership to `to`. */
  transfer(leader: NodeId, to: NodeId): void {
    const { world } = this
    if (!world.isUp(leader)) return

    world.schedule.after(0, () =>
      world.act(leader, () => {
        const { member } = world.node(leader)
        // PBFT's leadership rotates in a fixed order, so its successor cannot be chosen.
        const successor = member?.engine.faultModel.isByzantine === true ? undefined : to
        if (member?.transfer(successor) === true) this.moments.report('handover', leader)
      }),
    )
  }

  /** Stalls a member's store. Returns the function that ends the stall. */
  stallApply(id: NodeId): () => void {
    const { world } = this
    const store = present(this.stores.get(id), `${id} has started`)
    const endStall = store.stall()

    return () => {
      // If the member has restarted meanwhile, its new store is not stalled.
      const isSameProcess = this.stores.get(id) === store
      if (isSameProcess) world.act(id, endStall)
    }
  }

  /** Starts a read. Its result is not needed, because `ReadChecks` checks every read that a member serves. */
  read(id: NodeId): void {
    const { world } = this
    if (this.liars.has(id)) return

    world.act(id, () => {
      const { member } = world.node(id)
      if (member !== undefined && member.reads.outstanding < readsInFlightMax) member.read(ignoreResult)
    })
  }

  /** Makes a member's disk lose what its last `syncs` syncs wrote. */
  loseSyncs(id: NodeId, syncs: number): void {
    this.tails.get(id)?.lose(this.world.node(id).disk, syncs)
  }

  /**
   * Called when a strike has stopped a member and copied its disk. Returns a function that says whether the simulator
   * may revert to that copy now.
   */
  diskCopied(id: NodeId): () => boolean {
    return this.reverts.diskCopiedWhileDown(id)
  }
}
