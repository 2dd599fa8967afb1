import { isError } from 'synod/internal/core'
import type { Command, NodeId, Watch } from 'synod/internal/core'
import { valueText, type Decision, type Input, type Json, type ParticipantNode } from 'synod/internal/simulator'
import type { Attempt, Environment, Finding, Participant, Rule, Step, Typed } from './exercise.ts'
import { Misuse, MonitoredNode, type Call, type NodeObserver } from './monitored-node.ts'
import type { Watchdog } from './watchdog.ts'

const eventsShown = 6
/** A usual run has a few thousand steps. */
const stepsMax = 200_000

/** The name of the finding for a run that exceeds `stepsMax`. */
export const stormName = 'no message storm'

/** What the invariants know about a node across its restarts. */
interface Past {
  /** How often it has started. */
  incarnation: number
  readonly decided: Decision[]
  readonly inputs: Input[]
}

/**
 * Checks one run, scripted or random, against the rules and invariants of a stage and of the stages before it. The run
 * creates its nodes with `make`, and each of them reports every call of the student's code here, as a step.
 */
export class Monitor<State, Message extends Typed> implements NodeObserver<State, Message> {
  /** The first thing that went wrong. */
  finding: Finding | undefined
  /** The first violation of an invariant, such as agreement. It is either the finding, or damage that followed it. */
  violation: Finding | undefined
  /** Whether the run broke a later stage's rule (`postponed`) before anything else. Such a run has no verdict. */
  isVoid = false
  /** Each node after its last step, as the invariants see it. */
  readonly nodes: Map<NodeId, ParticipantNode<State>> = new Map()
  private readonly attempt: Attempt<State, Message>
  private readonly watchdog: Watchdog
  private readonly postponed: Rule<State, Message> | undefined
  private readonly rules: readonly Rule<State, Message>[]
  /** Each invariant's name, and the function that checks it after a step. */
  private readonly watches: readonly (readonly [string, Watch<ParticipantNode<State>>])[]
  private readonly history: Step<State, Message>[] = []
  private readonly pasts = new Map<NodeId, Past>()

  constructor(attempt: Attempt<State, Message>, watchdog: Watchdog, postponed?: Rule<State, Message>) {
    const { exercise, stage } = attempt
    const stages = exercise.stages.slice(0, exercise.stages.indexOf(stage) + 1)

    this.attempt = attempt
    this.watchdog = watchdog
    this.postponed = postponed
    this.rules = stages.flatMap(({ rules }) => rules)
    this.watches = stages.flatMap(({ invariants }) => invariants).map(({ name, watch }) => [name, watch()])

    watchdog.beginRun()
  }

  /** Creates one incarnation of a student's node. */
  make(env: Environment, nodes: readonly NodeId[]): Participant {
    return new MonitoredNode(this.attempt, this, env, nodes)
  }

  /** Returns a copy of the node's state after its last step. */
  state(id: NodeId): State | undefined {
    return this.history.findLast((step) => step.id === id)?.after
  }

  /** Returns `state(id)` for every node that has started. */
  latestStates(): Map<NodeId, State> {
    return new Map(this.history.map(({ id, after }) => [id, after]))
  }

  /** Runs the student's code. An exception becomes the finding, unless there is one already, and is thrown again. */
  guard<Result>(call: Call, run: () => Result): Result {
    try {
      return this.watchdog.call(run)
    } catch (error) {
      const what = error instanceof Misuse ? error.message : `threw ${String(error)}`
      const finding = this.describe('no errors', `At ${call.id}, ${call.handler} ${what}.`, '')
      const stack = isError(error) ? error.stack : undefined
      // A call that throws never becomes a step, so the history lacks it.
      const events = [...finding.events, callText(call)]

      if (!this.isVoid) this.finding ??= { ...finding, stack, events }
      throw error
    }
  }

  decides(id: NodeId, index: number, term: number, command: Command | undefined): void {
    const { decided, incarnation } = this.past(id)
    decided.push({ index, term, command, incarnation })
  }

  starts(id: NodeId): void {
    this.past(id).incarnation++
  }

  /** Records and checks a step. `durable` is the state that a crash would leave now. */
  stepped(step: Step<State, Message>, state: State, durable: State): void {
    const { id, handler, argument } = step
    const past = this.past(id)
    if (handler === 'propose') past.inputs.push({ method: handler, argument: argument as Json })

    const node = { id, state, durable, ...past }
    this.nodes.set(id, node)
    this.history.push(step)
    if (this.isVoid) return

    // The invariants are still checked after a broken rule, so that a script can show the damage.
    this.finding ??= this.findBrokenRule(step)
    this.violation ??= this.findViolatedInvariant(node)
    this.finding ??= this.violation ?? this.findStorm()
    this.isVoid = this.finding === undefined && this.postponed?.check(step, this.history) !== undefined
  }

  /** Creates a finding, with the latest events and the current states. */
  describe(name: string, happened: string, advice: string): Finding {
    const { history, attempt } = this
    const states = [...this.latestStates()]
      .map(([id, state]) => `${id}: ${attempt.exercise.stateText(state)}`)
      .toSorted()
    return { name, happened, advice, states, events: history.slice(-eventsShown).flatMap(stepLines) }
  }

  private findStorm(): Finding | undefined {
    if (this.history.length < stepsMax) return undefined

    const advice = 'What to check: messages multiply if a late or duplicated response causes new requests.'
    return this.describe(stormName, `The nodes handled ${stepsMax} events in one short run.`, advice)
  }

  private findBrokenRule(step: Step<State, Message>): Finding | undefined {
    for (const rule of this.rules) {
      const happened = rule.check(step, this.history)
      if (happened !== undefined) return this.describe(rule.source, happened, `The rule (${rule.source}): ${rule.text}`)
    }
    return undefined
  }

  private findViolatedInvariant(node: ParticipantNode<State>): Finding | undefined {
    const nodes = [...this.nodes.values()]
    for (const [name, watch] of this.watches) {
      const happened = watch(node, nodes)
      if (happened !== undefined) return this.describe(name, `${happened}.`, `This violates ${name}.`)
    }
    return undefined
  }

  private past(id: NodeId): Past {
    const past = this.pasts.get(id) ?? { incarnation: 0, decided: [], inputs: [] }
    this.pasts.set(id, past)
    return past
  }
}

/** Describes a call of the student's code as an event. */
export function callText({ id, handler, argument, from }: Call): string {
  switch (handler) {
    case 'constructor':
    case 'start':
      return `${id} starts`
    case 'restore':
      return `${id} restores ${valueText(argument)}`
    case 'receive':
      return `${id} receives from ${from}: ${valueText(argument)}`
    case 'timeout':
      return `${id}’s timer ${JSON.stringify(argument)} fires`
    case 'propose':
      return `A client proposes ${JSON.stringify(argument)} at ${id}`
  }
}

/** Describes a step and its effects. A message that went to several nodes takes one line. */
function stepLines(step: Step<unknown, unknown>): string[] {
  const recipients = new Map<string, NodeId[]>()
  for (const { to, message } of step.sent) {
    const text = valueText(message)
    recipients.set(text, [...(recipients.get(text) ?? []), to])
  }

  return [
    callText(step),
    ...[...recipients].map(([text, ids]) => `  sends to ${ids.join(', ')}: ${text}`),
    ...step.decided.map(({ index, value }) => `  decides ${JSON.stringify(value) ?? 'a no-op'} at index ${index}`),
  ]
}
