import type { MemberWithLeases } from '../../../assembly/index.ts'
import { present, type NodeId } from '../../../core/index.ts'
import type { CurrentRoles, Moment, StrikeTarget, World } from '../../../simulator/index.ts'
import type { StoreContext } from '../../../store/index.ts'
import { JournalTail } from './journal-tail.ts'
import { Moments } from './moments.ts'
import type { Reverts } from './reverts.ts'
import type { SimulatedStore } from './simulated-store.ts'

/** More reads would only join those that wait. */
const readsInFlightMax = 6

/**
 * The members of a simulated store as the target of strikes. A strike is a fault that the simulator triggers at a
 * particular moment, such as just after an election. This class reports those moments, and performs the steps of a
 * strike that need access to a member.
 */
export class StruckStore<Message, Durable> implements StrikeTarget {
  readonly moments: Moments = new Moments()
  private readonly world: World<MemberWithLeases<Message, Durable, StoreContext>>
  private readonly reverts: Reverts
  private readonly liars: ReadonlySet<NodeId>
  private readonly tails = new Map<NodeId, JournalTail>()
  private readonly stores = new Map<NodeId, SimulatedStore>()

  constructor(world: StruckStore<Message, Durable>['world'], reverts: Reverts, liars: ReadonlySet<NodeId>) {
    this.world = world
    this.reverts = reverts
    this.liars = liars
  }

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

  transfer(leader: NodeId, to: NodeId): void {
    const { world } = this
    if (!world.isUp(leader)) return

    world.schedule.after(0, () =>
      world.act(leader, () => {
        const { member } = world.node(leader)
        // With rotating leadership, the successor cannot be chosen.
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
      if (member !== undefined && member.reads.outstanding < readsInFlightMax) member.read(ignored)
    })
  }

  loseSyncs(id: NodeId, syncs: number): void {
    this.tails.get(id)?.lose(this.world.node(id).disk, syncs)
  }

  diskCopied(id: NodeId): () => boolean {
    return this.reverts.diskCopiedWhileDown(id)
  }
}

const ignored: StoreContext = { applied: () => undefined, readable: () => undefined, failed: () => undefined }
