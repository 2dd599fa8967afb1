import { isJoining } from '../../../protocols/pbft/configuration.ts'
import { decidedOf, type PbftState } from '../../../protocols/pbft/index.ts'
import type { Sequence } from '../../../protocols/pbft/messages.ts'
import { pick, shuffled } from '../../../simulator/index.ts'
import type { Arena, Packet } from './arena.ts'
import type { Clients } from './clients.ts'
import type { Flaw } from './evidence.ts'
import type { Network, Weather } from './network.ts'
import type { Replica } from './replica.ts'
import { passStatusInterval } from './time.ts'

/** The time limit of each stage, in status intervals. It allows for a dozen view changes with the longest timeout. */
const intervalsMax = 150

/** The deliveries and syncs in one status interval. Without a limit, the forger could keep time from passing. */
const stepsPerIntervalMax = 5000

/** What the faulty replicas do. If they only report their progress, they attract queries that they never answer. */
const conducts = ['fall silent', 'only report their progress', 'go on attacking'] as const

/**
 * A phase of a contest in which the network and the disks work, so that the honest members must make progress. The
 * faulty replicas keep to one of the `conducts`.
 */
export class HealedPhase {
  private readonly arena: Arena
  private readonly network: Network
  private readonly clients: Clients
  private readonly skippedSnapshots: ReadonlySet<Sequence>
  private readonly weather: Weather

  constructor(arena: Arena, network: Network, clients: Clients, skippedSnapshots: ReadonlySet<Sequence>) {
    this.arena = arena
    this.network = network
    this.clients = clients
    this.skippedSnapshots = skippedSnapshots

    const { faulty, forging } = arena.conditions
    const conduct = pick(arena.random, conducts)
    const passes = ({ from, to, message }: Packet): boolean => {
      if (conduct === 'fall silent') return !faulty.includes(from) && !faulty.includes(to)
      return conduct === 'go on attacking' || !faulty.includes(from) || message.type === 'status'
    }
    this.weather = { passes, stalled: [], isShuffled: false, forging: conduct === 'go on attacking' ? forging / 4 : 0 }
    arena.context.log?.('contest', `the network works, and the faulty replicas ${conduct}`)
  }

  /** Makes all of the contest's membership changes, in a cluster that is otherwise idle. */
  makeChanges(): void {
    this.runStage(new Set(), 'with changes')
  }

  /**
   * The honest members must first finish all that is in progress without new requests, because an idle cluster must
   * recover too. Then two of them must each get one more request executed.
   */
  recover(): void {
    const hasSettled = this.runStage(new Set(), 'without changes')
    const writers = shuffled(this.arena.random, this.honestMembers()).slice(0, 2)
    if (hasSettled) this.runStage(new Set(writers), 'without changes')
  }

  private honestMembers(): Replica[] {
    const { arena } = this
    return arena.running().filter(({ id, isFaulty }) => !isFaulty && arena.history.isMember(id))
  }

  /**
   * This can be below the end of the history, because a decision is written only with the next record. If all that knew
   * of it have lost power, it may take the next read or request, and a view change, to decide it again.
   */
  private highestDecided(): Sequence {
    return Math.max(...this.honestMembers().map(({ state }) => decidedOf(state)))
  }

  /** Runs until each of the `writers` has made a request, and nothing is left to do. Returns false on timeout. */
  private runStage(writers: Set<Replica>, kind: 'with changes' | 'without changes'): boolean {
    const { arena, clients } = this
    // A faulty member may keep the log growing, so a replica needs to reach only what is decided by now.
    let target = this.highestDecided()

    let unfinished: Flaw
    for (let interval = 0; interval < intervalsMax; interval++) {
      clients.administer()
      const isChanging = kind === 'with changes' && clients.hasChangesLeft
      for (const replica of this.honestMembers()) {
        if (isChanging && arena.history.current.voters.includes(replica.id)) clients.consent(replica)
        const hasWritten = (writers.has(replica) || this.needsOwnRequest(replica)) && clients.write(replica)
        if (hasWritten) writers.delete(replica)
      }
      this.runUntilQuiet()
      if (isChanging) target = this.highestDecided()

      const mustFinish = this.honestMembers().filter((replica) => !this.awaitsSkippedSnapshot(replica))
      const flaws = mustFinish.flatMap((replica) => {
        const flaw = writers.has(replica) ? 'takes no request' : this.unfinishedWork(replica, target)
        return flaw === undefined ? [] : [`${replica.id} ${flaw}`]
      })
      unfinished = isChanging ? 'a membership change is not agreed' : flaws[0]
      if (unfinished === undefined) break
      passStatusInterval(arena, this.isViewWorkable() ? 'no view-change timer' : 'all timers')
    }

    const { progress } = arena.checks
    progress.markInForce()
    if (unfinished !== undefined) progress.fail(`after ${intervalsMax} status intervals without faults, ${unfinished}`)
    return unfinished === undefined
  }

  /**
   * Whether an honest primary and a quorum of honest replicas can vote in one view. They must then make progress in
   * that view. A view change would also get them there, but would hide the bugs that make it necessary.
   */
  private isViewWorkable(): boolean {
    const { history } = this.arena
    const { current } = history
    const voters = this.honestMembers().filter(({ id, state }) => current.voters.includes(id) && canVoteInView(state))

    return voters.some(({ id, state }) => {
      const isPrimary = history.configurationOf(state.view) === current && current.primaryOf(state.view) === id
      // The view may have inherited a request that only a faulty replica has.
      const lacksRequest = Object.values(state.slots).some(({ proposed }) => proposed !== undefined)
      const inView = voters.filter((other) => other.state.view === state.view)
      return isPrimary && !lacksRequest && inView.length >= current.quorum
    })
  }

  /**
   * Whether this is a joining member, and too many voters have skipped the snapshot that was due for it. As the manual
   * says, it then waits for the next one, or until they are restarted.
   */
  private awaitsSkippedSnapshot({ state }: Replica): boolean {
    if (!isJoining(state)) return false

    const members = this.honestMembers()
    const due = Math.max(...members.map((member) => member.state.due?.id.index ?? 0))
    const writers = members.filter(({ disk }) => disk.snapshots.has(due))
    return this.skippedSnapshots.has(due) && writers.length <= this.arena.history.current.faults
  }

  /** A member makes requests of its own to end a repair, to become a voter, and to complete a read that is stuck. */
  private needsOwnRequest({ id, engine, state, reads }: Replica): boolean {
    const isToVote = this.arena.history.learners.get(id) === true
    return state.waiting[id] === undefined && (engine.status.repairing || isToVote || reads.size > 0)
  }

  private runUntilQuiet(): void {
    const { arena, network, weather } = this
    for (const replica of arena.running()) while (replica.snapshotsDue.length > 0) arena.writeSnapshot(replica, 0)

    let steps = 0
    while (steps < stepsPerIntervalMax && network.step(weather)) steps++
    network.release(0)
  }

  private unfinishedWork({ id, state, engine, reads, awaitedRequest }: Replica, target: Sequence): Flaw {
    const { history } = this.arena
    if (decidedOf(state) < target) return `has decided only ${decidedOf(state)} of ${target} requests`
    if ((state.lastExecuted[id] ?? 0) < awaitedRequest) return `still waits for its request ${awaitedRequest}`
    if (reads.size > 0) return 'has not completed a read'
    if (engine.status.repairing) return 'is still under repair'
    if (history.learners.get(id) === true) return 'has not become a voter'
    if (state.next !== undefined || state.former !== undefined) return 'has not completed a change of the voters'

    // A snapshot that some replica has skipped may never get enough attestations.
    const due = state.due?.id.index ?? 0
    const isAwaited = due <= target && !this.skippedSnapshots.has(due)
    return isAwaited && due > (state.snapshot?.id.index ?? 0) ? `has not compacted its log up to ${due}` : undefined
  }
}

/** After a restart, a replica abstains in the range in which it may have forgotten prepares. */
function canVoteInView(state: PbftState): boolean {
  const { view, changing, repair, forgotten } = state
  const abstains = forgotten?.view === view && forgotten.through > decidedOf(state)
  return changing === undefined && repair === undefined && !abstains
}
