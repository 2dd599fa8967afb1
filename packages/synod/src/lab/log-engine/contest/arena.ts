import {
  choose,
  present,
  random,
  simpleMembership,
  Writer,
  type Milliseconds,
  type NodeId,
  type RandomState,
  type TimerName,
} from '../../../core/index.ts'
import { valueText, type ContestContext } from '../../../simulator/index.ts'
import { Challenger } from './challenger.ts'
import { ContestNetwork, type Packet, type Travelling, type Weather } from './contest-network.ts'
import { Contestant, type Surroundings } from './contestant.ts'
import type { ContestedEngine, ContestNode } from './contested-engine.ts'
import { Referee } from './referee.ts'
import { RestartCheck } from './restart-check.ts'

/** The choices that hold for a whole contest. */
export interface Conditions {
  readonly voters: readonly NodeId[]
  readonly settings: unknown
  readonly weather: Weather
  /** The probability that a sync begins a new segment of the journal. */
  readonly rolling: number
  /** Whether the links tell the engines that their peers are distant, which makes them overlap their rounds. */
  readonly isDistant: boolean
  readonly isSyncAlwaysSlow: boolean
  readonly recordsDecided: boolean
}

/** When `Arena.run` stops. It also stops if nothing is left to do. */
export interface Limits {
  /** If set, timers fire too, and this much time passes. Otherwise only packets arrive and disks sync. */
  readonly time?: Milliseconds
  readonly events?: number
  readonly until?: () => boolean
}

const syncTimeMax: Milliseconds = 2
/** Engines that exchange this many messages without a timer would never stop. */
const eventsWithoutTimersMax = 20_000

/** The members of one contest, their links and their clock. It runs their events, and has each one checked. */
export class Arena<Message, Durable, State, Node extends ContestNode<State>> implements Surroundings<Message> {
  readonly stream: RandomState
  readonly network: ContestNetwork<Message>
  readonly members: Contestant<Message, Durable, Node>[] = []
  readonly reports: Referee<Message, Durable, State, Node>
  readonly restarts: RestartCheck<Message, Durable, State, Node>
  isSyncAlwaysSlow: boolean
  now: Milliseconds = 0
  /** The number of events so far. */
  events = 0
  readonly engine: ContestedEngine<Message, Durable, State, Node>
  readonly context: ContestContext
  private readonly conditions: Conditions
  private readonly byId = new Map<NodeId, Contestant<Message, Durable, Node>>()

  constructor(
    engine: ContestedEngine<Message, Durable, State, Node>,
    conditions: Conditions,
    stream: RandomState,
    context: ContestContext,
  ) {
    this.engine = engine
    this.conditions = conditions
    this.stream = stream
    this.context = context
    this.network = new ContestNetwork(stream, conditions.weather)
    this.reports = new Referee(engine, this, context)

    const { settings } = conditions
    const { log, memberships, rules } = this.reports
    const challenger = new Challenger(engine, rules, stream, context)
    const { members } = this
    this.restarts = new RestartCheck({ engine, stream, settings, log, memberships, members, challenger }, context)
    this.isSyncAlwaysSlow = conditions.isSyncAlwaysSlow

    for (const id of conditions.voters) this.add(id, conditions.voters)
    for (const member of this.members) this.start(member)
  }

  /** Adds a stopped member. One that joins later knows no voters. */
  add(id: NodeId, voters: readonly NodeId[] = []): Contestant<Message, Durable, Node> {
    const observer = this.engine.tested.observe(id, this.conditions.settings)
    const member = new Contestant(id, observer, simpleMembership(voters), this)
    this.members.push(member)
    this.byId.set(id, member)
    return member
  }

  member(id: NodeId): Contestant<Message, Durable, Node> {
    return present(this.byId.get(id), 'engines know only the members of their contest')
  }

  /** The running leader with the highest term, if any. */
  leader(): Contestant<Message, Durable, Node> | undefined {
    let leader: Contestant<Message, Durable, Node> | undefined
    for (const member of this.members) {
      if (member.isLeading && member.status.term > (leader?.status.term ?? -1)) leader = member
    }
    return leader
  }

  // Events

  /** Runs one event at a member, and checks the result. */
  act(member: Contestant<Message, Durable, Node>, event: () => void): void {
    this.events++
    event()
    this.reports.handled(member)

    for (let message = member.inbox.shift(); message !== undefined; message = member.inbox.shift()) {
      this.reports.cause = message
      member.engine.receive(message, member.id)
      this.reports.handled(member)
    }

    const hasWork = member.isUp && member.disk.queued.length > 0
    if (!hasWork) return

    // Like a member, record the decided index along with other records.
    if (this.conditions.recordsDecided) member.engine.persistDecided?.()
    member.syncEndsAt ??= this.now + random(this.stream) * syncTimeMax
  }

  start(member: Contestant<Message, Durable, Node>): void {
    if (member.isUp) return

    this.context.log?.(member.id, 'starts')
    member.recover()
    if (random(this.stream) < this.conditions.rolling) member.disk.roll(member.engine)
    member.disk.mark(member.engine)
    this.reports.starting(member)
    this.act(member, () => member.engine.start())
    this.maybeTryRestart(member)
  }

  /** Cuts a member's power. The oldest `kept` of its queued records reach the disk, but nothing learns of that. */
  crash(member: Contestant<Message, Durable, Node>, kept = 0): void {
    if (!member.isUp) return

    this.context.log?.(member.id, `loses power, and keeps ${kept} of ${member.disk.queued.length} unsynced records`)
    member.disk.sync(kept)
    member.crash()
  }

  /** Notes that a stopped member's disk has lost something. */
  damaged({ id }: Contestant<Message, Durable, Node>, loss: string): void {
    this.context.log?.(id, loss)
    this.restarts.damaged(id)
  }

  /** Fires a timer before its time, if it is set. */
  fire(member: Contestant<Message, Durable, Node>, timer: TimerName): void {
    if (!member.timers.delete(timer)) return

    this.context.log?.(member.id, `timer ${timer} fires`)
    this.act(member, () => member.engine.timeout(timer))
  }

  /** Runs events in the order of their times. Returns whether `until` has come true. */
  run({ time, events = Infinity, until }: Limits = {}): boolean {
    const end = time === undefined ? Infinity : this.now + time

    for (let count = 0; count < events; count++) {
      if (until?.() === true) return true
      if (time === undefined && count > eventsWithoutTimersMax)
        this.context.violation('time goes on', 'the members exchange messages without end')

      const hasStepped = this.step(end, time !== undefined)
      if (hasStepped) continue
      if (time !== undefined) this.now = end
      return false
    }
    return until?.() === true
  }

  /** Runs the earliest event. Returns false if none is due by the time `end`. */
  private step(end: Milliseconds, firesTimers: boolean): boolean {
    const arriving = this.network.next()
    let dueAt = arriving?.dueAt ?? Infinity
    let owner: Contestant<Message, Durable, Node> | undefined
    let dueTimer: TimerName | undefined

    for (const member of this.members) {
      if (member.syncEndsAt !== undefined && member.syncEndsAt < dueAt && !member.isDiskStalled) {
        dueAt = member.syncEndsAt
        owner = member
        dueTimer = undefined
      }
      if (!firesTimers) continue
      for (const [timer, deadline] of member.timers) {
        if (deadline >= dueAt) continue
        dueAt = deadline
        owner = member
        dueTimer = timer
      }
    }
    if (dueAt === Infinity || dueAt > end) return false

    this.now = Math.max(this.now, dueAt)
    if (owner === undefined) this.deliver(present(arriving, 'an event that is due at no member is a packet'))
    else if (dueTimer === undefined) this.sync(owner)
    else this.fire(owner, dueTimer)
    return true
  }

  private deliver(arriving: Travelling<Message>): void {
    this.network.remove(arriving)
    const { packet } = arriving
    const { from, content } = packet
    const member = this.member(packet.to)
    if (!member.isUp || (packet.life ?? member.life) !== member.life) return

    const message = 'message' in content ? content.message : undefined
    const attachment = message === undefined ? undefined : this.engine.codec.attachment(message)
    this.context.log?.(member.id, `receives from ${from}: ${valueText(message ?? content)}`)
    this.act(member, () => {
      this.reports.delivering(packet, message)
      member.receive(packet, attachment)
    })
  }

  /** Completes a sync, which may cover only some of the queued records. */
  private sync(member: Contestant<Message, Durable, Node>): void {
    const { stream } = this
    const { disk, engine } = member
    const count = choose(stream, 4) === 0 ? 1 + choose(stream, disk.queued.length) : disk.queued.length
    const rolls = random(stream) < this.conditions.rolling

    this.context.log?.(member.id, `syncs ${count} of ${disk.queued.length} records${rolls ? ' in a new segment' : ''}`)
    if (rolls) disk.roll(engine)
    if (rolls) this.maybeTryRestart(member)
    this.act(member, () => member.sync(count))
    this.maybeTryRestart(member)
  }

  /** A restart is tried more often where it is hard: after a repair, and while a new leader replaces old entries. */
  private maybeTryRestart(member: Contestant<Message, Durable, Node>): void {
    const { decided, lastIndex } = member.status
    const isUnsettled = member.status.term > this.reports.log.highestTermAt(decided) && lastIndex > decided + 1
    const isHard = member.hasNeededRepair || isUnsettled
    if (choose(this.stream, isHard ? 3 : 15) === 0) this.restarts.tryRestart(member)
  }

  // What the contestants call

  lifeOf(id: NodeId): number {
    return this.member(id).life
  }

  transmit(from: NodeId, to: NodeId, content: Packet<Message>['content'], life: number): void {
    const message = 'message' in content ? content.message : undefined
    if (message !== undefined) this.reports.departing(from, to, message)
    if (message !== undefined && from === to) {
      this.member(from).inbox.push(message)
      return
    }

    // Like a member, let a report for a repair reach only the process that was running when it was made.
    const isReport = message !== undefined && this.engine.tested.isRepairReport?.(message) === true
    const bulkBytes = message === undefined ? 0 : this.bulkBytesOf(message)
    this.network.send({
      from,
      to,
      content,
      type: message === undefined ? 'signOfLife' : this.engine.typeOf(message),
      bulkBytes,
      life: isReport ? life : undefined,
      sentIn: this.events,
      sentAt: this.now,
    })
  }

  private bulkBytesOf(message: Message): number {
    const { codec } = this.engine
    if (codec.urgency(message) === 'urgent') return 0
    // Encoding takes time, and the size matters only on narrow links.
    if (this.network.weather.bytesPerMillisecond === Infinity) return 1

    const out = new Writer()
    codec.message(message, out)
    return out.length + out.payloadLength
  }

  roundTrip(): Milliseconds {
    const [shortest] = this.network.weather.delay
    return this.conditions.isDistant || shortest >= 2 ? 2 * Math.max(2, shortest) : 0
  }

  backlog(from: NodeId, to: NodeId): Milliseconds {
    return this.network.backlog(from, to, this.now)
  }
}
