import type { Milliseconds, NodeId } from 'synod/internal/core'
import {
  simulate,
  type Json,
  type Plan,
  type RunOptions,
  type SimulatedNode,
  type Subject,
} from 'synod/internal/simulator'
import { names, stepsIn, times, type Steps } from './steps.ts'

/** A protocol that decides once: its settings, and the requests to its participants. */
export interface OneDecision<Simulated extends SimulatedNode, Node> {
  readonly subject: Subject<Simulated, Node>
  readonly settings: Json
  readonly operation: Json
  readonly asked: 'one' | 'all'
}

/** The cost of one decision, counted from the request. */
export interface Cost {
  /** Excludes messages to the sender itself and failure detector messages. */
  readonly messages: number
  /** The steps until one of the participants that got a request knows the decision, and until all do. */
  readonly asked: Steps
  readonly all: Steps
}

/** The time of the request. By then, all participants are connected and have exchanged heartbeats. */
const requestedAt: Milliseconds = 300

/** Many times the longest timeout of any protocol. Participants that have not decided by then never will. */
const decisionTimeMax: Milliseconds = 6000

/** Counts the messages and syncs that the participants report. */
export function costOf<Simulated extends SimulatedNode, Node>(decision: OneDecision<Simulated, Node>, n: number): Cost {
  let messages = 0
  const decided = new Map<NodeId, Milliseconds>()
  const plan = planOf(decision, n, 50)
  play(decision, plan, (at, id, _level, message, fields) => {
    if (message === 'decides') decided.set(id, at - requestedAt)
    if (message === 'sends' && !isOfDetector(fields)) messages++
  })

  if (decided.size !== n) throw new Error(`only ${[...decided.keys()].join(', ')} have decided`)
  const asked = plan.operations.map(({ node }) => decided.get(node) ?? Infinity)
  return { messages, asked: stepsIn(Math.min(...asked)), all: stepsIn(Math.max(...decided.values())) }
}

/** Whether the remaining participants decide if the last `crashed` ones crash just before the request. */
export function decidesWithout<Simulated extends SimulatedNode, Node>(
  decision: OneDecision<Simulated, Node>,
  n: number,
  crashed: number,
): boolean {
  const plan = planOf(decision, n, decisionTimeMax)
  const dead = plan.nodes.slice(n - crashed)
  const faults = dead.map((node) => ({ type: 'crash' as const, node, at: requestedAt - 1, for: 2 * plan.duration }))

  const decided = new Set<NodeId>()
  play(decision, { ...plan, faults }, (_at, id, _level, message) => {
    if (message === 'decides') decided.add(id)
  })

  if (decided.size > 0 && decided.size < n - crashed) throw new Error(`only ${[...decided].join(', ')} have decided`)
  return decided.size > 0
}

/** The number of messages that a failure detector sends in this time while all members run. */
export function messagesIn<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  settings: Json,
  n: number,
  time: Milliseconds,
): number {
  const decision = { subject, settings, operation: {}, asked: 'one' as const }
  let messages = 0
  play(decision, planOf(decision, n, time), (at, _id, _level, message) => {
    if (message === 'sends' && at > requestedAt) messages++
  })
  return messages
}

function planOf<Simulated extends SimulatedNode, Node>(
  { subject, settings, operation, asked }: OneDecision<Simulated, Node>,
  n: number,
  time: Milliseconds,
): Plan {
  const nodes = names(n)
  const askedNodes = asked === 'all' ? nodes : nodes.slice(0, 1)
  return {
    ...times,
    protocol: subject.name,
    seed: 1,
    nodes,
    settings,
    skew: {},
    operations: askedNodes.map((node) => ({ at: requestedAt, client: node, node, operation })),
    faults: [],
    errands: [],
    deviations: [],
    duration: requestedAt + time,
    patience: 0,
  }
}

function play<Simulated extends SimulatedNode, Node>(
  { subject }: OneDecision<Simulated, Node>,
  plan: Plan,
  log: NonNullable<RunOptions['log']>,
): void {
  const { violation } = simulate(subject, plan, { log })
  if (violation !== undefined) throw new Error(`${violation.invariant}: ${violation.message}`)
}

function isOfDetector(fields: object | undefined): boolean {
  const { message } = (fields ?? {}) as { readonly message?: { readonly type?: string } }
  return message?.type === 'detector'
}
