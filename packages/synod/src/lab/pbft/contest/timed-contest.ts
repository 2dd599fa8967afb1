import { type Milliseconds, type RandomState } from '../../../core/index.ts'
import { chance, pick, within, type ContestContext } from '../../../simulator/index.ts'
import { Arena } from './arena.ts'
import { expectNoFlaw } from './checks.ts'
import { Clients } from './clients.ts'
import type { Replica } from './replica.ts'
import { passStatusInterval } from './time.ts'
import { linkSpeedMin, requestBytesMax, type TimedConditions } from './timed-conditions.ts'
import { TimedLinks } from './timed-links.ts'

/** The backups judge the primary after this many decisions. */
const decisionsPerSample = 8

/** The status intervals in which a backup forwards a request and starts its timer, and the next primary takes over. */
const reactionIntervals = 6

/** A request that a member wants executed. */
interface Pending {
  readonly replica: Replica
  readonly since: Milliseconds
  /** Its request number, or infinity until the engine accepts it. */
  number: number
}

/**
 * A contest in which messages take time, and nothing is lost. The writers make requests as fast as their engines take
 * them. It checks the limits under "A slow primary" and "Large requests" in the protocol's README, from the outside: by
 * the views that the replicas ask for, and by how long their requests take.
 */
export class TimedContest {
  private readonly pending = new Set<Pending>()
  private completed = 0
  /** The completed requests that took longer than a primary may take for as long as it leads. */
  private slow = 0
  /** One request is special: it is the large one, or else metadata, which is never pipelined. */
  private special: Pending | undefined
  /** The number of completed requests after which the special one is due. */
  private readonly specialAfter: number
  private readonly honest: readonly Replica[]
  private readonly writers: readonly Replica[]
  private readonly conditions: TimedConditions
  private readonly links: TimedLinks
  private readonly arena: Arena<TimedConditions>
  private readonly clients: Clients

  constructor(conditions: TimedConditions, random: RandomState, context: ContestContext) {
    this.conditions = conditions
    this.links = new TimedLinks(conditions, random)
    this.arena = new Arena(conditions, random, context, (id) => this.links.delaysAt(id))
    this.clients = new Clients(this.arena, conditions.payload)
    this.honest = this.arena.running().filter(({ isFaulty }) => !isFaulty)
    this.writers = this.honest.filter(({ id }) => conditions.writers.includes(id))
    this.specialAfter = within(random, 1, decisionsPerSample)
  }

  run(): void {
    while (!this.isOver()) {
      this.makeSpecialRequest()
      for (const replica of this.writers) this.write(replica)
      this.deliverArrived()

      for (const replica of this.honest) this.checkView(replica)
      for (const pending of this.pending) this.checkWait(pending)
      passStatusInterval(this.arena, 'all timers')
    }
  }

  /** A contest lasts long enough to exceed its limits, or until the faulty primary is replaced. */
  private isOver(): boolean {
    const { faulty } = this.conditions
    const isReplaced = faulty.length > 0 && this.honest.every(({ state }) => state.newView !== undefined)
    if (isReplaced) return true
    if (this.special !== undefined && this.pending.has(this.special)) return false

    // Each measurement may end a view, and a faulty primary may have two of them excused.
    const samples = faulty.length > 0 ? 6 : this.viewChangesMax() + 2
    return this.completed >= samples * decisionsPerSample
  }

  private makeSpecialRequest(): void {
    const { arena, clients, writers } = this
    const { largeBytes } = this.conditions
    if (this.completed < this.specialAfter) return

    if (this.special === undefined) {
      // Favor the primary, which may order its own request before any backup has it.
      const replica = pick(arena.random, chance(arena.random, 0.5) ? writers.slice(0, 1) : writers)
      this.special = { replica, since: arena.now, number: Infinity }
      this.pending.add(this.special)
    }

    const { replica, number } = this.special
    if (number < Infinity) return
    const isAccepted = largeBytes > 0 ? clients.write(replica, largeBytes) : clients.publishAddress(replica)
    if (isAccepted) this.special.number = replica.awaitedRequest
  }

  private write(replica: Replica): void {
    const isBusy = replica.state.waiting[replica.id] !== undefined && !replica.engine.canPipeline(0)
    if (isBusy || !this.clients.write(replica)) return
    this.pending.add({ replica, since: this.arena.now, number: replica.awaitedRequest })
  }

  /** Runs until every message in flight needs more time. The disks take none. */
  private deliverArrived(): void {
    const { arena, links } = this
    for (;;) {
      for (const replica of arena.running())
        while (replica.disk.queued.length > 0) arena.sync(replica, replica.disk.queued.length)

      const arrived = links.exchange(arena.packets.splice(0), arena.now)
      if (arrived.length === 0) return
      for (const packet of arrived) arena.deliver(packet, false)
    }
  }

  /** A faulty primary costs one view change, and an overloaded cluster at most one round of them. */
  private viewChangesMax(): number {
    const { voters, faulty, latency, isDistant } = this.conditions
    return latency > 0 && !isDistant ? voters.length : faulty.length
  }

  private checkView({ id, state }: Replica): void {
    const viewMax = this.viewChangesMax()
    const flaw = state.view > viewMax ? `the delays justify only ${viewMax} view changes` : undefined
    expectNoFlaw(this.arena.checks.honestPrimary, flaw, () => `${id} asks for view ${state.view}`)
  }

  private checkWait(pending: Pending): void {
    const { id, state } = pending.replica
    const { checks, now } = this.arena
    const { faulty, voters, options } = this.conditions
    const check = faulty.length > 0 ? checks.faultyPrimary : checks.progress

    const wait = now - pending.since
    // The special request first waits for the member's earlier ones.
    const waitMax = this.waitMax() * (pending === this.special ? 2 : 1)
    const lateness = wait > waitMax ? `the limit is ${waitMax} ms` : undefined
    expectNoFlaw(check, lateness, () => `${id} has waited ${wait} ms for its request`)

    // If the check is switched off, the contest must still end.
    const isDone = (state.lastExecuted[id] ?? 0) >= pending.number || lateness !== undefined
    if (!isDone) return
    this.pending.delete(pending)
    this.completed++

    // A faulty primary may add 0.4 T forever. That is an average to which a backup's own requests add nothing, so allow
    // twice as much.
    if (faulty.length === 0 || wait <= 0.8 * options.viewChangeTimeout) return
    this.slow++

    // The third slow measurement ends the view. Each also covers the requests that are decided together with its last.
    const slowMax = 3 * (decisionsPerSample + voters.length)
    const excess = this.slow > slowMax ? `the limit is ${slowMax}` : undefined
    expectNoFlaw(check, excess, () => `the faulty primary has delayed ${this.slow} requests`)
  }

  /** The longest that one request may take: the size allowance, one timeout, and the delays of its messages. */
  private waitMax(): Milliseconds {
    const { options, latency, largeBytes, announcedBytes } = this.conditions
    const sizeAllowance = (2 * Math.min(Math.max(largeBytes, announcedBytes), requestBytesMax)) / linkSpeedMin
    // A request takes four messages. A view change adds two, and may have it ordered again.
    const messageDelays = 10 * latency
    const reaction = reactionIntervals * options.statusInterval
    return Math.ceil(sizeAllowance) + options.viewChangeTimeout + messageDelays + reaction
  }
}
