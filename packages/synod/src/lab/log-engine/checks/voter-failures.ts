import type { FaultModel, Index, Milliseconds, NodeId } from '../../../core/index.ts'
import type { Member } from '../../../member/index.ts'
import type { SimulatedNode, World } from '../../../simulator/index.ts'
import type { Facts } from './facts.ts'

/** What an inspection reads of a member. */
export type Inspected = SimulatedNode &
  Pick<Member<unknown, unknown, unknown>, 'status' | 'applied' | 'phase' | 'health'>

export interface InspectedCluster {
  readonly faultModel: FaultModel
  readonly electionTimeout: Milliseconds
  /** The Byzantine members, whose reports are not checked. */
  readonly liars: ReadonlySet<NodeId>
}

/** How many election timeouts a member may take to notice that a peer is silent, and to notice any other change. */
const timeoutsToNotice = { silence: 6, other: 12 }
/** How long network faults may delay the news of a change. */
const transitMax: Milliseconds = 4000

/**
 * Finds the voters of a simulated cluster that have failed so long ago that a member must have noticed. It looks at
 * what the machines really do, in one "inspection" per election timeout.
 *
 * To measure time, an inspection describes what it sees as facts, such as "b has synced 17 times". If ten inspections
 * in a row see that same fact, then b has synced nothing for about ten election timeouts. `Facts` does this counting,
 * and calls the count the fact's "age".
 */
export class VoterFailures<Simulated extends Inspected> {
  /** The highest index that any honest member has applied, which is certainly committed. */
  committed: Index = 0
  private readonly world: World<Simulated>
  private readonly cluster: InspectedCluster
  /**
   * For each machine, its number of disk syncs, and an upper bound for the log index that those have stored. A machine
   * whose bound is below `committed` certainly lacks committed entries.
   */
  private readonly stored = new Map<NodeId, { readonly syncs: number; readonly index: Index }>()
  /** The highest index that any honest member has appended to its log. */
  private appended: Index = 0

  constructor(world: World<Simulated>, cluster: InspectedCluster) {
    this.world = world
    this.cluster = cluster
  }

  /**
   * The number of inspections within which a member must notice a change other than silence. With an election timeout
   * of one second, it is 12 + 4.
   */
  get inspectionsToNotice(): number {
    return timeoutsToNotice.other + transitMax / this.cluster.electionTimeout
  }

  /** Begins an inspection, by noting how far the running honest machines have got. */
  noteProgress(
    honest: readonly { readonly id: NodeId; readonly syncs: number; readonly member: Simulated | undefined }[],
  ): void {
    for (const { member } of honest) {
      this.appended = Math.max(this.appended, member?.status.lastIndex ?? 0)
      this.committed = Math.max(this.committed, member?.applied ?? 0)
    }

    // A sync since the last inspection can have stored at most what has been appended by now.
    for (const { id, syncs } of honest) {
      const hasSynced = this.stored.get(id)?.syncs !== syncs
      if (hasSynced) this.stored.set(id, { syncs, index: this.appended })
    }
  }

  /** Whether a member is up to date with its events. One that is paused, or has events queued, can notice nothing. */
  canNotice(id: NodeId): boolean {
    const { stalled, waiting } = this.world.node(id)
    return !stalled && waiting.length === 0
  }

  /**
   * Returns how the voter `id` has failed, if `observer` has had enough time to notice, and so must no longer count it
   * as a working voter. Otherwise returns undefined. `facts` are those of this observer: `noteAndAge` records that a
   * fact holds at this inspection, and returns its age.
   */
  failureOf(id: NodeId, observer: NodeId, facts: Facts): string | undefined {
    const { member, life, syncs, received } = this.world.node(id)
    // A member judges itself too, but only a peer can be silent or cut off.
    const isPeer = id !== observer
    if (isPeer) {
      // `received` counts a machine's messages from each peer. While the count stays the same, that peer is silent.
      const messagesFromVoter = this.world.node(observer).received.get(id)
      const silentInspections = facts.noteAndAge(`${id} sent ${messagesFromVoter}`)
      if (silentInspections > timeoutsToNotice.silence) return 'is silent'
    }

    // The observer learns of the remaining failures only from the voter's own reports. A voter that is down (it has no
    // `member`) sends none, and a Byzantine one may lie in them.
    if (member === undefined || this.cluster.liars.has(id)) return undefined

    // Each fact below contains a counter, so it stays true only while that counter is stuck. It ages only while the
    // voter is able to notice and report it. A restart changes the voter's `life`, and so resets the age.
    const hasLongBeenTrue = (fact: string): boolean =>
      facts.noteAndAge(`${id} ${life} ${fact}`, this.canNotice(id)) > this.inspectionsToNotice
    if (isPeer && hasLongBeenTrue(`received ${received.get(observer)}`)) return `receives nothing from ${observer}`

    const lacksCommittedEntries = (this.stored.get(id)?.index ?? 0) < this.committed
    if (lacksCommittedEntries && hasLongBeenTrue(`synced ${syncs}`)) return 'stores no entries'

    // If all disks are slow, an election takes many timeouts. Even a healthy voter applies nothing during that time.
    if (this.areAllDisksSlow()) return undefined
    if (member.applied < this.committed && hasLongBeenTrue(`applied ${member.applied}`)) return 'applies no entries'
    return undefined
  }

  /** Whether a sync takes longer than an election timeout on every machine, as in the last phase of some runs. */
  private areAllDisksSlow(): boolean {
    const machines = [...this.world.nodes.values()]
    return machines.every(({ disk }) => (disk.faults.syncTime ?? 0) > this.cluster.electionTimeout)
  }
}
