import { choose, present, random, seeded, type Milliseconds, type NodeId } from 'synod/internal/core'
import { jsonOf } from 'synod/internal/simulator'
import { StepTape } from '../play/step-tape.ts'
import type { Attempt, Environment, Failure, Participant, Scripted, Typed } from './exercise.ts'
import { Monitor } from './monitor.ts'
import { callText } from './step-text.ts'
import type { Envelope, Filter, Phase, Script } from './script.ts'
import { ScriptReport } from './script-report.ts'
import { ScriptedMachine } from './scripted-machine.ts'
import { ScriptedNetwork } from './scripted-network.ts'
import { watched, type Watchdog } from './watchdog.ts'

/**
 * Plays one script of `synod exercise` against a student's class. Resolves with undefined if the class passes.
 *
 * - `attempt` has the exercise and the student's class.
 * - `scripted` has the number of `nodes`, and the script itself: a function `play` that decides which messages arrive,
 *   whose timers fire, and who crashes. It does so by calling the `Script` methods of a `ScriptedRun`.
 *
 * A monitor checks every step of the student's nodes. The script goes on after the first mistake (the monitor's
 * `finding`), and ends at the first real damage (its `violation`), such as two different decisions.
 */
export async function runScript<State, Message extends Typed>(
  attempt: Attempt<State, Message>,
  scripted: Scripted<State, Message>,
): Promise<Failure | undefined> {
  // `watched` may repeat the run. With the watchdog, it reports an endless loop in the student's code as a mistake.
  return watched((watchdog) => new ScriptedRun(attempt, scripted.nodes, watchdog).play(scripted))
}

/** If the nodes exchange this many messages while no time passes, they are taken to be in an endless exchange. */
const messagesWithoutPauseMax = 1000

/** A small cluster with virtual clocks, a network and disks, in which only the script makes things happen. */
class ScriptedRun<State, Message extends Typed> implements Script<State, Message> {
  readonly nodes: readonly NodeId[]
  private readonly timeLimit: Milliseconds
  private readonly monitor: Monitor<State, Message>
  /** Records each event for the replay file: `step` describes an event, and `node` a node's state after it. */
  private readonly tape: StepTape
  /** Builds the `Failure` that the student is shown. */
  private readonly report: ScriptReport<State, Message>
  private readonly network: ScriptedNetwork<Message>
  private readonly machines: ReadonlyMap<NodeId, ScriptedMachine>
  /** The seed is fixed, so that a script always plays the same way. */
  private readonly generator = seeded(1)
  /** The function with which the current phase replaces each message that is sent, if it has one. */
  private alter: Phase<Message>['alter']

  constructor(attempt: Attempt<State, Message>, size: number, watchdog: Watchdog) {
    this.nodes = ['a', 'b', 'c', 'd', 'e'].slice(0, size)
    this.timeLimit = attempt.exercise.timeLimit
    this.monitor = new Monitor(attempt, watchdog)
    this.tape = new StepTape(`${attempt.exercise.name}-exercise`)
    this.report = new ScriptReport(this.monitor, this.tape)
    this.network = new ScriptedNetwork(this.tape)
    this.machines = new Map(this.nodes.map((id) => [id, new ScriptedMachine()]))
  }

  play(scripted: Scripted<State, Message>): Failure | undefined {
    try {
      for (const id of this.nodes) this.boot(id)
      scripted.play(this)
    } catch (error) {
      // An exception is the normal way to end a failed script. But without a finding, it is a bug in the script itself.
      const { finding } = this.monitor
      if (finding === undefined) throw error

      this.report.afterException(finding, this.nodes)
    }

    return this.report.finish()
  }

  note(text: string): void {
    this.report.note(text)
  }

  state(id: NodeId): State {
    return present(this.monitor.state(id), `${id} has started`)
  }

  /** The values that the node has decided since its latest start. */
  decided(id: NodeId): readonly unknown[] {
    // The monitor keeps decisions across restarts, and `incarnation` counts a node's starts. A no-op has no command.
    const { decided, incarnation } = present(this.monitor.nodes.get(id), `${id} has started`)
    const sinceStart = decided.filter((decision) => decision.incarnation === incarnation)
    return sinceStart.map(({ command }) => command && jsonOf(command))
  }

  sent<Type extends string>(from: NodeId, type: Type, to?: NodeId): Envelope<Extract<Message, { type: Type }>>[] {
    const envelopes = this.network.allSent()
    return envelopes.filter(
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
    this.machine(id).crash()
    this.network.loseAllTo(id)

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
   * Runs one phase of a script, by alternately delivering all messages and jumping to the next timer. Returns true as
   * soon as the phase's condition `until` holds, and false if `duration` passes first.
   *
   * Time passes only at the nodes in the phase's `clocks`, and only messages that match its `network` filter arrive.
   */
  runFor(duration: Milliseconds, phase: Phase<Message>): boolean {
    const { clocks, alter } = phase
    const machines = clocks.map((id) => this.machine(id))
    this.alter = alter
    // The messages in flight were sent unaltered, so a phase that alters messages begins without them.
    if (alter !== undefined) this.network.loseAll()

    let remaining = duration
    let isConditionMet = this.deliverInFlight(phase)
    while (!isConditionMet) {
      // Advance the running clocks to the next timer, or to the end of the phase if that comes first.
      const untilNextTimer = Math.min(...machines.map((machine) => machine.untilNextTimer()))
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
  private deliverInFlight({ network: arrives, until }: Phase<Message>): boolean {
    for (let events = 0; events < messagesWithoutPauseMax; events++) {
      // A node's messages to itself arrive first, are never lost, and are handled before the phase may end.
      const toSelf = this.network.findToSelf()
      if (toSelf !== undefined) {
        this.receive(toSelf)
        continue
      }
      if (until?.() === true) return true

      const next = this.network.takeOldest()
      if (next === undefined) return false
      if (arrives?.(next) === true) this.receive(next)
    }

    return this.fail(
      `The nodes exchanged ${messagesWithoutPauseMax} messages without a pause.`,
      'Two handlers keep answering each other. Send again only if something has changed, or when a timer fires.',
    )
  }

  private receive(envelope: Envelope<Message>): void {
    const { from, to, message } = envelope
    this.network.take(envelope)
    if (this.machine(to).process === undefined) return

    this.tape.step(callText({ id: to, handler: 'receive', argument: message, from }))
    this.network.recordArrival(envelope)
    this.callHandler(to, (process) => process.receive(copy(message), from))
  }

  private fireTimers(id: NodeId): void {
    this.machine(id).fireDueTimers((timer) => {
      this.tape.step(callText({ id, handler: 'timeout', argument: timer }))
      this.callHandler(id, (process) => process.timeout(timer))
    })
  }

  private boot(id: NodeId): void {
    const machine = this.machine(id)
    // The monitor creates an instance of the student's class, and checks its steps.
    machine.process = this.monitor.make(this.environment(id, machine), this.nodes)
    for (const record of machine.disk) machine.process.restore(record)
    this.callHandler(id, (process) => process.start())
  }

  /** Calls a node's handler, and records the result. After a violation, it throws to end the script. */
  private callHandler(id: NodeId, call: (process: Participant) => unknown): void {
    call(present(this.machine(id).process, `${id} is up`))

    const { violation, nodes } = this.monitor
    this.tape.node(id, nodes.get(id))
    this.report.afterStep()
    if (violation !== undefined) throw new Error(violation.happened)
  }

  private machine(id: NodeId): ScriptedMachine {
    return present(this.machines.get(id), `${id} is a node`)
  }

  /** The `env` through which a node sends, persists and sets timers. */
  private environment(id: NodeId, machine: ScriptedMachine): Environment {
    const send = (to: NodeId, content: unknown): void => {
      const original = content as Message
      this.network.send({ from: id, to, message: copy(this.alter?.(original) ?? original) })
    }

    return {
      self: id,
      send,
      // Records are durable at once here, so `send` and `sendAhead` are equal.
      sendAhead: send,
      persist: (record) => void machine.disk.push(copy(record)),
      setTimer: (timer, min, max) => machine.setTimer(timer, Math.ceil(min + random(this.generator) * (max - min))),
      clearTimer: (timer) => machine.clearTimer(timer),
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
