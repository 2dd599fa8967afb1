import { present, type NodeId } from 'synod/internal/core'
import {
  beginRun,
  writeArtefact,
  type ClientOperation,
  type OutcomeCounts,
  type Run,
  type RunObserver,
  type SentFrame,
  type SimulatedNode,
  type Subject,
  type SubjectRun,
  type Violation,
  type World,
} from 'synod/internal/simulator'
import { ClientCalls } from './client-calls.ts'
import { cutsOf, machinesAt, type Cuts } from './faults.ts'
import {
  administratorStory,
  assertionEvent,
  faultStory,
  refusalEvent,
  violationEvent,
  type TimedEvent,
} from './story.ts'
import type { Event, Lens, Look, Past, Seen } from './lens.ts'
import type { Message } from './message.ts'
import { plain } from './phrase.ts'
import {
  isSame,
  looksAt,
  typicalLatencyOf,
  type Call,
  type Recorded,
  type StateSample,
  type Timeout,
} from './recording.ts'
import { isCheckEnabled, rulesOff, withRulesOff, type SwitchedPlan } from './rule-switch.ts'
import { SentMessages } from './sent-messages.ts'
import { TimerDeadlines } from './timer-deadlines.ts'

// Records a run while the simulator executes it, so that the playground can show any moment of it later.
//
// Terms:
// - The plan is the script of a run: its members, faults and client requests.
// - The subject tells the simulator how to run a protocol, and the lens tells the page how to show that protocol.
// - A look is a member's visible state, as the lens has made it from the real state.
// - The story is the list of sentences that describe the run. Its key events get a headline.
// - Damage is the concrete harm, such as a lost write, that follows when the student switches a protocol rule off.
// - A member's live state, from which the lens makes the look, has the type `Node`. A member's name is a `NodeId`.

/**
 * Runs a plan in the simulator, and records it. The class has three faces: the page reads it as `Recorded` and calls
 * `advance` as time passes, the simulator reports to it as its `RunObserver`, and the lens asks it about the `Past`.
 *
 * A violated invariant normally ends a run. If the student has switched a rule off, the run continues, to show the
 * damage that follows:
 *
 *   Phase                       Driven by          Headlines
 *   before a violation          `run.advance`      all key events
 *   after it, with a rule off   `world.runUntil`   only the damage
 */
export class Recording<Simulated extends SimulatedNode, Node, Shown extends Look>
  implements Recorded, RunObserver<Node>, Past
{
  readonly plan: SwitchedPlan
  readonly unit = 'ms'
  readonly members: readonly NodeId[]
  readonly lens: Lens<Node, Shown>
  readonly messages: readonly Message[]
  readonly calls: readonly Call[]
  readonly story: TimedEvent[] = []
  /** The network links that the plan cuts, over time. */
  readonly cuts: readonly Cuts[]
  isOver = false
  /** For the lens: whether the member that it is describing was down until now. */
  wasDown = false

  // The simulation.
  private readonly run: Run<Simulated, Node>
  /** The simulated machines and their network. */
  private readonly world: World<Simulated>
  /**
   * The source of the current time. `beginRun` reports events before `run` is assigned, so this is first a placeholder
   * with the time 0, and afterwards `run` itself.
   */
  private readonly clock: { readonly now: number }
  /** Loads the code that only the final checks need. */
  private readonly loadChecker: (() => Promise<void>) | undefined
  /** For each member that is up, the live state that was last passed to `changed`. */
  private readonly liveStates = new Map<NodeId, Node>()
  /** The object that runs the protocol on each machine. A lens can read the member's store from it. */
  private readonly hosts = new Map<NodeId, Simulated | undefined>()

  // What has been recorded, besides the public fields.
  /** Each member's _samples_: one for each time that its look has changed. A sample without a look means it is down. */
  private readonly samplesById: ReadonlyMap<NodeId, { readonly at: number; readonly look: Shown | undefined }[]>
  private readonly sentMessages: SentMessages
  private readonly clientCalls: ClientCalls
  private readonly deadlines: TimerDeadlines
  /** The looks of all honest members, in the order in which they occurred. The lens searches them for damage. */
  private readonly history: Seen<Shown>[] = []
  /** The hash of the run's events (its trace) at the violation, where the simulator would have stopped. */
  private finalTrace: string | undefined

  // What is needed to tell the story.
  /** The faults and admin operations that are not in the story yet. */
  private readonly upcoming: TimedEvent[]
  /** The names that `isNew` has been called with. */
  private readonly usedNames = new Set<string>()

  constructor(
    subject: Subject<Simulated, Node>,
    lens: Lens<Node, Shown>,
    plan: SwitchedPlan,
    loadChecker?: () => Promise<void>,
  ) {
    this.plan = plan
    this.loadChecker = loadChecker
    this.lens = lens
    this.cuts = cutsOf(plan)

    this.sentMessages = new SentMessages(lens, (name) => this.isNew(name))
    this.messages = this.sentMessages.all
    this.clientCalls = new ClientCalls(lens)
    this.calls = this.clientCalls.all
    this.deadlines = new TimerDeadlines(lens.timer)

    const adminEvents = administratorStory(plan, (operation) => subject.administration?.describe(operation) ?? '')
    const quorumSize = lens.quorum?.(plan.nodes.length, plan.settings)
    this.upcoming = [...faultStory(plan, quorumSize), ...adminEvents].toSorted((a, b) => a.at - b.at)

    this.members = machinesAt(plan, Infinity)
    this.samplesById = new Map(this.members.map((id) => [id, []]))
    this.clock = { now: 0 }

    // The simulator does not expose its world (the machines and the network), but passes it to the subject's `play`.
    // `beginRun` calls the wrapper below, which leaves the world in `worlds[0]`.
    const worlds: World<Simulated>[] = []
    const play: typeof subject.play = (played, context) => {
      worlds.push(context.world)
      return this.narratingAdminFailures(subject.play(played, context))
    }
    const options = { isCheckEnabled: (name: string) => isCheckEnabled(plan, name) }

    this.run = withRulesOff(plan, () => beginRun({ ...subject, play }, plan, options, this))
    this.clock = this.run
    this.world = present(worlds[0], 'a run has a world')
    this.observeEveryEvent(this.world)
  }

  /** Wraps the run's `administer`, so that each failed admin operation enters the story. The run only counts them. */
  private narratingAdminFailures(run: SubjectRun<Simulated, Node>): SubjectRun<Simulated, Node> {
    const administer = run.administer?.bind(run)
    if (administer === undefined) return run

    run.administer = (id, operation, respond) =>
      administer(id, operation, (how) => {
        if (how !== 'ok') this.narrate(refusalEvent(id, how))
        respond(how)
      })
    return run
  }

  /**
   * Records a member after each of its events. On its own, the simulator calls `changed` only if something has changed
   * that an invariant can see, but the pictures also need timers, votes and replication progress.
   */
  private observeEveryEvent(world: World<Simulated>): void {
    const { onEvent: simulatorHandler } = world

    world.onEvent = (machine) => {
      const { id, member, clock } = machine
      this.hosts.set(id, member)
      const liveState = this.liveStates.get(id)
      const historyLengthBefore = this.history.length
      const storyLengthBefore = this.story.length

      // The simulator's own handler checks the invariants, and may call `changed`. To learn whether it has, remove the
      // member's entry from `liveStates` first: `changed` puts it back.
      this.liveStates.delete(id)
      simulatorHandler?.(machine)

      // The event is recorded if the entry is back, or if the newest sample shows the member as down, with no look.
      const isRecorded = this.liveStates.has(id) || this.samplesById.get(id)?.at(-1)?.look === undefined
      if (liveState !== undefined && !isRecorded && world.isUp(id)) this.changed(id, liveState)

      // After a violation, any new state may reveal more damage.
      const hasNewState = this.history.length > historyLengthBefore
      if (this.violation !== undefined && hasNewState) this.narrateDamage(storyLengthBefore)

      this.deadlines.observe(id, member, clock, this.now)
    }
  }

  timeouts(id: NodeId): readonly Timeout[] {
    return this.deadlines.of(id)
  }

  get now(): number {
    return this.clock.now
  }

  get nodes(): readonly NodeId[] {
    return this.plan.nodes
  }

  get typicalLatency(): number {
    return typicalLatencyOf(this.plan)
  }

  /** The Byzantine members. */
  get liars(): readonly NodeId[] {
    return this.lens.liars?.(this.plan) ?? []
  }

  get trace(): string {
    return this.finalTrace ?? this.run.trace.hash
  }

  get violation(): Violation | undefined {
    return this.run.violation
  }

  /** The run as the text of a replay file. */
  artefact(): string {
    return writeArtefact({ plan: this.plan, violation: this.violation, trace: this.trace })
  }

  samples(id: NodeId): readonly StateSample[] {
    return this.samplesById.get(id) ?? []
  }

  advance(until: number): void {
    if (!this.isOver) withRulesOff(this.plan, () => this.simulateWithPlannedEvents(until))
  }

  /** Simulates from one planned fault or admin operation to the next, and inserts each into the story. */
  private simulateWithPlannedEvents(until: number): void {
    for (let next = this.upcoming[0]; next !== undefined && next.at <= until; next = this.upcoming[0]) {
      this.simulate(next.at)
      if (this.isOver) return

      this.narratePlannedEvents(next.at)
    }

    this.simulate(until)
    if (this.now >= this.plan.duration) this.isOver = true
  }

  /** Moves the events that are planned for this instant from `upcoming` to the story. */
  private narratePlannedEvents(at: number): void {
    const dueCount = this.upcoming.filter((event) => event.at === at).length
    const due = this.upcoming.splice(0, dueCount)
    const events = this.violation === undefined ? due : due.map(withoutHeadline)

    // A fault comes first among the events of its instant, because the others may follow from it.
    const firstOfInstant = this.story.findIndex((event) => event.at >= at)
    this.story.splice(firstOfInstant < 0 ? this.story.length : firstOfInstant, 0, ...events)
  }

  /** Simulates up to a time. A violation ends the run, unless a rule is off and the damage is still to be shown. */
  private simulate(until: number): void {
    this.run.advance(until)
    const { violation } = this
    if (violation === undefined) return

    this.narrateViolation()

    // A failed assertion is an exception, which leaves its member in the middle of an event. No run can survive that.
    this.isOver = rulesOff(this.plan).length === 0 || violation.invariant.startsWith('assertion')
    if (this.isOver) return

    // `run.advance` does not go beyond a violation, so drive the machines directly.
    try {
      this.world.runUntil(Math.min(until, this.plan.duration))
    } catch (error) {
      this.narrate(assertionEvent(error))
      this.isOver = true
    }
  }

  async finish(): Promise<void> {
    this.advance(this.plan.duration)
    if (this.run.violation !== undefined) return

    await this.loadChecker?.()
    // `outcome` runs the final checks, which may find a violation too.
    withRulesOff(this.plan, () => this.run.outcome())
    this.narrateViolation()
  }

  /** Adds the violation to the story, once: as the damage that the lens finds, or else in general terms. */
  private narrateViolation(): void {
    // `finalTrace` is set below, so its presence means that the violation has been told already.
    const { violation } = this
    if (violation === undefined || this.finalTrace !== undefined) return

    this.finalTrace = this.trace
    // Passing the story's length lets all events so far keep their headlines.
    this.narrateDamage(this.story.length)
    if (!this.story.some(({ isDamage }) => isDamage === true)) this.narrate(violationEvent(violation, this.members))
  }

  /**
   * Adds the damage that the lens finds to the story, such as a lost write. The story's events from index
   * `firstAfterViolation` on happened with or after the violation, so they lose their headlines.
   */
  private narrateDamage(firstAfterViolation: number): void {
    const laterEvents = this.story.splice(firstAfterViolation)
    this.story.push(...laterEvents.map(withoutHeadline))

    for (const { name, ...words } of this.lens.damage?.(this.history) ?? [])
      if (this.isNew(`damage: ${name}`)) this.narrate({ ...words, tone: 'broken', isKeyEvent: true, isDamage: true })
  }

  private narrate(event: Event): void {
    this.story.push({ at: this.now, ...event })
  }

  /** Returns true only for the first call with this name, so that an event can be reported once. */
  isNew(name: string): boolean {
    if (this.usedNames.has(name)) return false

    this.usedNames.add(name)
    return true
  }

  // RunObserver: the simulator calls `sent`, `changed`, `asked` and `ended` as the run proceeds.

  sent(frame: SentFrame): void {
    this.sentMessages.add(frame, this.now)
  }

  /** Records a member's new look, and the sentences about it. `liveState` is undefined while the member is down. */
  changed(id: NodeId, liveState: Node | undefined): void {
    const samples = this.samplesById.get(id)
    if (samples === undefined) return

    if (liveState !== undefined) this.liveStates.set(id, liveState)

    const before = samples.at(-1)
    const look = liveState === undefined ? undefined : this.lens.look(liveState, this.members, this.hosts.get(id))
    if (before !== undefined && isSame(before.look, look)) return

    samples.push({ at: this.now, look })
    if (look === undefined) {
      this.sentMessages.markMissed(id, this.now)
      return
    }

    if (!this.liars.includes(id)) this.history.push({ id, look })

    this.wasDown = before !== undefined && before.look === undefined
    for (const event of this.lens.narrate(id, look, previousLook(samples), this)) this.narrate(event)

    const disagreement = this.lens.disagreement?.(looksAt(this, this.now))
    if (disagreement !== undefined && this.isNew(plain(disagreement.phrase))) this.narrate(disagreement)
  }

  /** Records that a client has sent a request. */
  asked(operation: ClientOperation): void {
    this.clientCalls.begin(operation, this.now)
  }

  /** Records the outcome of a client's request, and describes it in the story. */
  ended(operation: ClientOperation, how: keyof OutcomeCounts, response = ''): void {
    const event = this.clientCalls.end(operation, how, response, this.now)
    if (event !== undefined) this.narrate(event)
  }
}

/** After a violation, only damage makes a headline. The other events' explanations assume that the invariants hold. */
function withoutHeadline(event: TimedEvent): TimedEvent {
  return event.isDamage === true ? event : { ...event, isKeyEvent: false }
}

/** The look before the newest one, skipping any time in which the member was down. */
function previousLook<Shown>(samples: readonly { readonly look: Shown | undefined }[]): Shown | undefined {
  return samples.slice(0, -1).findLast(({ look }) => look !== undefined)?.look
}
