// In `synod exercise`, a student implements a protocol such as Raft, one stage at a time. This file watches the
// student's nodes during one test run, and describes the first mistake that they make.
//
// Each call of one of the student's handlers is a _step_. After every step, two kinds of checks run:
//
// - A _rule_ comes from the protocol's paper, such as "vote at most once per term". It catches a mistake immediately.
// - An _invariant_ is a property of the whole cluster, such as agreement. It catches the damage that a mistake causes,
//   which may be many steps later.
//
// A run ends in one of three ways. It _passes_ if no check objects. It _fails_ with a `finding`, which describes the
// first problem. Or it is _void_ and does not count, because it has happened to break a rule that only a later stage
// teaches, for which the student cannot be blamed yet.

import { isError } from 'synod/internal/core'
import type { Command, NodeId, Watch } from 'synod/internal/core'
import type { Decision, Input, Json, ParticipantNode } from 'synod/internal/simulator'
import type { Attempt, Environment, Finding, Participant, Rule, Step, Typed } from './exercise.ts'
import { Misuse } from './misuse.ts'
import { MonitoredNode, type Call, type NodeObserver } from './monitored-node.ts'
import { callText, stepLines } from './step-text.ts'
import type { Watchdog } from './watchdog.ts'

/** How many of the latest steps a finding shows to the student. */
const stepsShown = 6

/** A normal run has a few thousand steps. A run that reaches this limit is reported as a message storm. */
const stepsMax = 200_000

/** The name of the check that fails when a run reaches `stepsMax`. */
export const stormName = 'no message storm'

/** What a node has done since the run began. Unlike the node's own state, this record survives its restarts. */
interface NodeRecord {
  /** How many times the node has started. */
  incarnation: number
  readonly decided: Decision[]
  /** The values that clients have proposed at the node. */
  readonly inputs: Input[]
}

interface InvariantCheck<State> {
  readonly name: string
  /** Returns a description of the violation, or undefined if the invariant holds. */
  readonly check: Watch<ParticipantNode<State>>
}

/** Checks one run of a student's solution. The run creates its nodes with `make`, and they report each step here. */
export class Monitor<State, Message extends Typed> implements NodeObserver<State, Message> {
  /** The first problem of any kind: an exception, a broken rule, a violated invariant or a message storm. */
  finding: Finding | undefined
  /** The first violated invariant. If `finding` is an earlier mistake, this shows the damage that the mistake did. */
  violation: Finding | undefined
  /** True if the run has broken `postponedRule` before any finding. Nothing is checked after that. */
  isVoid = false
  /** Each node after its latest step, in the form that the invariants read. */
  readonly nodes: Map<NodeId, ParticipantNode<State>> = new Map()

  /** The student's solution, with the exercise and the stage that it is tested against. */
  private readonly attempt: Attempt<State, Message>
  /** Detects endless loops in the student's code. */
  private readonly watchdog: Watchdog
  /** The rule of a later stage that makes a run void. */
  private readonly postponedRule: Rule<State, Message> | undefined
  private readonly rules: readonly Rule<State, Message>[]
  private readonly invariants: readonly InvariantCheck<State>[]
  /** The steps of all nodes, oldest first. */
  private readonly steps: Step<State, Message>[] = []
  private readonly records = new Map<NodeId, NodeRecord>()

  constructor(attempt: Attempt<State, Message>, watchdog: Watchdog, postponedRule?: Rule<State, Message>) {
    this.attempt = attempt
    this.watchdog = watchdog
    this.postponedRule = postponedRule

    // The checks of the earlier stages still apply.
    const { exercise, stage } = attempt
    const stagesSoFar = exercise.stages.slice(0, exercise.stages.indexOf(stage) + 1)
    this.rules = stagesSoFar.flatMap(({ rules }) => rules)
    this.invariants = stagesSoFar
      .flatMap(({ invariants }) => invariants)
      .map(({ name, watch: createCheck }) => ({ name, check: createCheck() }))

    watchdog.beginRun()
  }

  /** Creates a node that runs the student's code. The run calls this each time that the node starts. */
  make(env: Environment, nodes: readonly NodeId[]): Participant {
    return new MonitoredNode(this.attempt, this, env, nodes)
  }

  /** Returns the copy of the node's state that was taken after its latest step. */
  state(id: NodeId): State | undefined {
    return this.steps.findLast((step) => step.id === id)?.after
  }

  /** Returns the latest state of every node that has started. */
  latestStates(): Map<NodeId, State> {
    // A node's later step overwrites its earlier ones in the map.
    return new Map(this.steps.map(({ id, after }) => [id, after]))
  }

  /** Runs the student's code. If the code throws, the exception is recorded as a finding, and then rethrown. */
  guard<Result>(call: Call, run: () => Result): Result {
    try {
      return this.watchdog.call(run)
    } catch (error) {
      const finding = this.describeException(call, error)
      if (!this.isVoid) this.finding ??= finding
      throw error
    }
  }

  /** Called when a node starts or restarts. */
  starts(id: NodeId): void {
    this.recordOf(id).incarnation++
  }

  /** Called when a node decides a log entry. The `command` of a no-op is undefined. */
  decides(id: NodeId, index: number, term: number, command: Command | undefined): void {
    const { decided, incarnation } = this.recordOf(id)
    decided.push({ index, term, command, incarnation })
  }

  /**
   * Called after each step. `state` is the node's state now, and `durable` the state with which it would restart if it
   * crashed.
   */
  stepped(step: Step<State, Message>, state: State, durable: State): void {
    const { id, handler, argument } = step
    const record = this.recordOf(id)
    if (handler === 'propose') record.inputs.push({ method: handler, argument: argument as Json })

    const node = { id, state, durable, ...record }
    this.nodes.set(id, node)
    this.steps.push(step)

    if (!this.isVoid) this.checkStep(step, node)
  }

  /**
   * Creates a finding from the `name` of the failed check, a sentence on what `happened`, and `advice` for the student.
   * It adds the context: the latest steps, and the current state of each node.
   */
  describe(name: string, happened: string, advice: string): Finding {
    const { exercise } = this.attempt
    const states = [...this.latestStates()].map(([id, state]) => `${id}: ${exercise.stateText(state)}`).toSorted()
    const events = this.steps.slice(-stepsShown).flatMap(stepLines)
    return { name, happened, advice, states, events }
  }

  private checkStep(step: Step<State, Message>, node: ParticipantNode<State>): void {
    this.finding ??= this.findBrokenRule(step)

    // Check the invariants even after a broken rule, so that the report can show what the mistake leads to. If no rule
    // was broken, the violation itself is the finding.
    this.violation ??= this.findViolatedInvariant(node)
    this.finding ??= this.violation
    this.finding ??= this.findMessageStorm()

    if (this.finding === undefined) this.isVoid = this.breaksPostponedRule(step)
  }

  private findBrokenRule(step: Step<State, Message>): Finding | undefined {
    for (const rule of this.rules) {
      const mistake = rule.check(step, this.steps)
      if (mistake !== undefined) return this.describe(rule.source, mistake, `The rule (${rule.source}): ${rule.text}`)
    }
    return undefined
  }

  private findViolatedInvariant(changedNode: ParticipantNode<State>): Finding | undefined {
    const allNodes = [...this.nodes.values()]
    for (const { name, check } of this.invariants) {
      const damage = check(changedNode, allNodes)
      if (damage !== undefined) return this.describe(name, `${damage}.`, `This violates ${name}.`)
    }
    return undefined
  }

  private findMessageStorm(): Finding | undefined {
    if (this.steps.length < stepsMax) return undefined

    const advice = 'What to check: messages multiply if a late or duplicated response causes new requests.'
    return this.describe(stormName, `The nodes handled ${stepsMax} events in one short run.`, advice)
  }

  private breaksPostponedRule(step: Step<State, Message>): boolean {
    return this.postponedRule?.check(step, this.steps) !== undefined
  }

  private describeException(call: Call, error: unknown): Finding {
    // A `Misuse` is a wrong use of the exercise's API. Its message already fits here, as in "never returns".
    const misbehavior = error instanceof Misuse ? error.message : `threw ${String(error)}`
    const noAdvice = ''
    const finding = this.describe('no errors', `At ${call.id}, ${call.handler} ${misbehavior}.`, noAdvice)
    const stack = isError(error) ? error.stack : undefined

    // A call that throws is never recorded as a step, so it has to be added to the events here.
    return { ...finding, stack, events: [...finding.events, callText(call)] }
  }

  private recordOf(id: NodeId): NodeRecord {
    const record = this.records.get(id) ?? { incarnation: 0, decided: [], inputs: [] }
    this.records.set(id, record)
    return record
  }
}
