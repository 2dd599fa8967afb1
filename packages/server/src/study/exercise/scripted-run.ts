import { choose, present, random, seeded, type Milliseconds, type NodeId } from 'synod/internal/core'
import { jsonOf } from 'synod/internal/simulator'
import { StepTape } from '../play/step-tape.ts'
import type { Attempt, Environment, Failure, Finding, Participant, Scripted, Typed } from './exercise.ts'
import { Monitor } from './monitor.ts'
import { callText } from './step-text.ts'
import type { Envelope, Filter, Phase, Script } from './script.ts'
import { watched, type Watchdog } from './watchdog.ts'

/**
 * Plays one script of `synod exercise` against a student's class, and resolves with undefined if it passes. A script is
 * a hand-written scenario, which decides which messages arrive, whose timers fire, and who crashes. `scripted` is that
 * scenario, and the interface `Script` has the commands that it can give.
 *
 * A monitor checks every step of the student's nodes. Three terms describe what can go wrong:
 *
 * - The monitor's `finding` is the first mistake, such as a vote that was not persisted.
 * - The monitor's `violation` is the first real damage: a broken invariant, such as two different decisions.
 * - A `Failure` is the report for the student: the finding, the script's notes, and a replay file.
 *
 * The script goes on after a finding, so that the report can show the damage that the mistake causes. It ends at a
 * violation. If the first thing to go wrong is a violation, that same object is also the finding.
 */
export async function runScript<State, Message extends Typed>(
  attempt: Attempt<State, Message>,
  scripted: Scripted<State, Message>,
): Promise<Failure | undefined> {
  return watched((watchdog) => new ScriptedRun(attempt, scripted.nodes, watchdog).play(scripted))
}

/** If the nodes exchange this many messages while no time passes, they are taken to be in an endless exchange. */
const messagesWithoutPauseMax = 1000

/** What the run keeps for each node. */
interface Machine {
  /** Undefined while the node is down. */
  process: Participant | undefined
  /** Each machine has its own clock, so that a script can let time pass at only some of them. */
  now: Milliseconds
  /** When each timer fires, by its name. */
  readonly deadlines: Map<string, Milliseconds>
  /** Its disk: what it has persisted, which outlives a crash. */
  readonly records: unknown[]
}

/** A small cluster with virtual clocks, a network and disks, in which only the script makes things happen. */
class ScriptedRun<State, Message extends Typed> implements Script<State, Message> {
  readonly nodes: readonly NodeId[]
  private readonly timeLimit: Milliseconds
  private readonly monitor: Monitor<State, Message>
  /** Records each event for the replay file: `step` describes an event, and `node` a node's state after it. */
  private readonly tape: StepTape
  private readonly machines: ReadonlyMap<NodeId, Machine>
  /** The seed is fixed, so that a script always plays the same way. */
  private readonly generator = seeded(1)
  private readonly notes: string[] = []
  /** The keys are all messages sent so far. Each has a function that records its arrival on the tape. */
  private readonly arrivalRecorders = new Map<Envelope<Message>, () => void>()
  private inFlight: Envelope<Message>[] = []
  /** The function with which the current phase replaces each message that is sent, if it has one. */
  private alter: Phase<Message>['alter']
  /** The report of the first finding, as of the moment at which it was found. */
  private failure: Failure | undefined

  constructor(attempt: Attempt<State, Message>, size: number, watchdog: Watchdog) {
    this.nodes = ['a', 'b', 'c', 'd', 'e'].slice(0, size)
    this.timeLimit = attempt.exercise.timeLimit
    this.monitor = new Monitor(attempt, watchdog)
    this.tape = new StepTape(`${attempt.exercise.name}-exercise`)
    this.machines = new Map(
      this.nodes.map((id) => [id, { process: undefined, now: 0, deadlines: new Map(), records: [] }]),
    )
  }

  play(scripted: Scripted<State, Message>): Failure | undefined {
    try {
      for (const id of this.nodes) this.boot(id)
      scripted.play(this)
    } catch (error) {
      // An exception is the normal way to end a failed script. But without a finding, it is a bug in the script itself.
      const { finding } = this.monitor
      if (finding === undefined) throw error

      this.recordUnstartedNodes()
      this.failure ??= this.failureOf(finding)
    }

    return this.failure === undefined ? undefined : this.withConsequence(this.failure)
  }

  /** The replay file must name every node, even if the script has failed before some were started. */
  private recordUnstartedNodes(): void {
    for (const id of this.nodes) {
      if (!this.monitor.nodes.has(id)) this.tape.node(id, undefined)
    }
  }

  /**
   * If the script went on after the finding and reached a violation, this adds that part to the report and the replay.
   */
  private withConsequence(failure: Failure): Failure {
    const { violation, finding } = this.monitor
    if (violation === undefined || violation === finding) return failure

    // `situation` holds the notes up to the finding.
    const laterNotes = this.notes.slice(failure.situation.length)
    const consequence = [...laterNotes, `${violation.happened} ${violation.advice}`]
    return { ...failure, consequence, replay: this.failureOf(violation).replay }
  }

  note(text: string): void {
    this.notes.push(text)
    this.tape.step(text)
  }

  state(id: NodeId): State {
    return present(this.monitor.state(id), `${id} has started`)
  }

  decided(id: NodeId): readonly unknown[] {
    // The monitor keeps decisions across restarts, and `incarnation` counts a node's starts. A no-op has no command.
    const { decided, incarnation } = present(this.monitor.nodes.get(id), `${id} has started`)
    const sinceStart = decided.filter((decision) => decision.incarnation === incarnation)
    return sinceStart.map(({ command }) => command && jsonOf(command))
  }

  sent<Type extends string>(from: NodeId, type: Type, to?: NodeId): Envelope<Extract<Message, { type: Type }>>[] {
    return [...this.arrivalRecorders.keys()].filter(
      (envelope): envelope is Envelope<Extract<Message, { type: Type }>> =>
        envelope.from === from && envelope.message.type === type && (to === undefined || envelope.to === to),
    )
  }

  propose(id: NodeId, ...values: string[]): void {
    for (const value of values) {
      this.tape.step(callText({ id, handler: 'propose', argument: value }))
      this.callHandler(id, (process) => process.propose(value))
    }
  }

  crash(id: NodeId): void {
    const machine = this.machine(id)
    machine.process = undefined
    machine.deadlines.clear()
    this.inFlight = this.inFlight.filter(({ to }) => to !== id)

    this.tape.step(`${id} crashes`)
    // On the tape, a node without a state is down.
    this.tape.node(id, undefined)
  }

  start(id: NodeId): void {
    this.tape.step(`${id} starts again, and reads its disk`)
    this.boot(id)
  }

  restart(...ids: NodeId[]): void {
    for (const id of ids) this.crash(id)
    for (const id of ids) this.start(id)
  }

  /** Delivers the messages that match the filter, and loses the others. No time passes. */
  deliver(network: Filter<Message>): void {
    this.runFor(0, { clocks: [], network })
  }

  /** Delivers messages that were sent earlier, even if they were lost or have already arrived. */
  deliverLate(envelopes: readonly Envelope<Message>[]): void {
    for (const envelope of envelopes) this.receive(envelope)
  }

  /**
   * Runs one phase of a script. Time passes only at the nodes in the phase's `clocks`, and only the messages that match
   * its `network` filter arrive. The method alternates between delivering all messages and jumping to the next timer,
   * until the phase's condition `until` holds or `duration` has passed. Returns whether the condition holds.
   */
  runFor(duration: Milliseconds, phase: Phase<Message>): boolean {
    const { clocks, alter } = phase
    const machines = clocks.map((id) => this.machine(id))
    this.alter = alter
    // The messages in flight were sent unaltered, so a phase that alters messages begins without them.
    if (alter !== undefined) this.inFlight = []

    let remaining = duration
    let isConditionMet = this.deliverInFlight(phase)
    while (!isConditionMet) {
      // Advance the running clocks to the next timer, or to the end of the phase. Without timers, the minimum is
      // Infinity.
      const delays = machines.flatMap(({ deadlines, now }) => [...deadlines.values()].map((at) => at - now))
      const untilNextTimer = Math.min(...delays)
      for (const machine of machines) machine.now += Math.min(untilNextTimer, remaining)
      if (untilNextTimer > remaining) break

      remaining -= untilNextTimer
      for (const id of clocks) this.fireTimers(id)
      isConditionMet = this.deliverInFlight(phase)
    }

    this.alter = undefined
    return isConditionMet
  }

  /** Runs a phase whose condition must come true. If not, the student is shown the phase's `otherwise` and `hint`. */
  run(phase: Parameters<Script<State, Message>['run']>[0]): void {
    if (!this.runFor(this.timeLimit, phase))
      this.fail(`${phase.otherwise} The check waited for ${this.timeLimit / 1000} simulated seconds.`, phase.hint)
  }

  fail(happened: string, hint: string): never {
    this.monitor.finding ??= this.monitor.describe('progress', happened, `What to check: ${hint}`)
    throw new Error(happened)
  }

  /**
   * Delivers or loses the messages in flight, including those that their handlers send. Returns true as soon as `until`
   * holds, and false once no message is left.
   */
  private deliverInFlight({ network, until }: Phase<Message>): boolean {
    for (let events = 0; events < messagesWithoutPauseMax; events++) {
      // A node's messages to itself arrive first, are never lost, and are handled before the phase may end.
      const toSelf = this.inFlight.find(({ from, to }) => from === to)
      if (toSelf !== undefined) {
        this.receive(toSelf)
        continue
      }
      if (until?.() === true) return true

      const next = this.inFlight.shift()
      if (next === undefined) return false
      if (network?.(next) === true) this.receive(next)
    }

    return this.fail(
      `The nodes exchanged ${messagesWithoutPauseMax} messages without a pause.`,
      'Two handlers keep answering each other. Send again only if something has changed, or when a timer fires.',
    )
  }

  private receive(envelope: Envelope<Message>): void {
    const { from, to, message } = envelope
    this.inFlight = this.inFlight.filter((other) => other !== envelope)
    if (this.machine(to).process === undefined) return

    this.tape.step(callText({ id: to, handler: 'receive', argument: message, from }))
    const recordArrival = this.arrivalRecorders.get(envelope)
    recordArrival?.()
    this.callHandler(to, (process) => process.receive(copy(message), from))
  }

  private fireTimers(id: NodeId): void {
    const { deadlines, now } = this.machine(id)
    for (const [timer, at] of deadlines) {
      if (at > now) continue

      deadlines.delete(timer)
      this.tape.step(callText({ id, handler: 'timeout', argument: timer }))
      this.callHandler(id, (process) => process.timeout(timer))
    }
  }

  private boot(id: NodeId): void {
    const machine = this.machine(id)
    machine.process = this.monitor.make(this.environment(id, machine), this.nodes)
    for (const record of machine.records) machine.process.restore(record)
    this.callHandler(id, (process) => process.start())
  }

  /**
   * Calls a node's handler, and then looks at the monitor. The first finding is saved as the failure, while the notes
   * and the tape still end at that moment. A violation throws, which ends the script.
   */
  private callHandler(id: NodeId, call: (process: Participant) => unknown): void {
    call(present(this.machine(id).process, `${id} is up`))

    const { finding, violation, nodes } = this.monitor
    this.tape.node(id, nodes.get(id))
    if (finding !== undefined && this.failure === undefined) {
      this.failure = this.failureOf(finding)
      if (finding !== violation) this.tape.step(`The mistake: ${finding.happened}`)
    }

    if (violation !== undefined) throw new Error(violation.happened)
  }

  private failureOf(finding: Finding): Failure {
    const replay = this.tape.file({ property: finding.name, text: finding.happened })
    return { ...finding, situation: [...this.notes], consequence: [], replay }
  }

  private machine(id: NodeId): Machine {
    return present(this.machines.get(id), `${id} is a node`)
  }

  /** The `env` through which a node sends, persists and sets timers. */
  private environment(id: NodeId, machine: Machine): Environment {
    const send = (to: NodeId, content: unknown): void => {
      const original = content as Message
      const message = copy(this.alter?.(original) ?? original)
      const envelope = { from: id, to, message }
      this.arrivalRecorders.set(envelope, this.tape.sent(id, to, message))
      this.inFlight.push(envelope)
    }

    return {
      self: id,
      send,
      sendAhead: send,
      persist: (record) => void machine.records.push(copy(record)),
      setTimer: (timer, min, max) => {
        const delay = Math.ceil(min + random(this.generator) * (max - min))
        // A timer takes at least 1 ms. Otherwise one that keeps setting itself would stop the time from passing.
        machine.deadlines.set(timer, machine.now + Math.max(1, delay))
      },
      clearTimer: (timer) => void machine.deadlines.delete(timer),
      choose: (alternatives) => choose(this.generator, alternatives),
      now: () => machine.now,
      // The monitor records decisions.
      decide: () => undefined,
    }
  }
}

function copy<Value>(value: Value): Value {
  return JSON.parse(JSON.stringify(value)) as Value
}
