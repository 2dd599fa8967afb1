// A _short run_ looks for the mistakes that need several attempts at a decision to overlap. In an ordinary plan that is
// rare, because the first attempt usually succeeds within a few round trips.
//
// All nodes get an input at about the same time, and a `MessageScheduler` chooses the fate of each message while the
// run goes on. Its choices are then written into the plan, which can be replayed and shrunk like any other. If the
// protocol allows crashes but no loss, a short run may instead cut broadcasts short.

import type { Milliseconds, NodeId, RandomState } from '../../core/index.ts'
import type { ParticipantNode } from '../described/participant-node.ts'
import { linksBetween } from '../plan/draw-links.ts'
import { between, chance, Draws, pick } from '../plan/draws.ts'
import type { FaultType } from '../plan/faults.ts'
import type { ClientOperation, Plan } from '../plan/plan.ts'
import { beginRun, type RunOptions } from '../run.ts'
import type { SimulatedNode } from '../simulated-node.ts'
import type { Subject } from '../subject.ts'
import { nodesOf } from '../swarm.ts'
import { searchCutBroadcasts } from './cut-broadcasts.ts'
import { MessageScheduler } from './message-scheduler.ts'
import type { ShortRun } from './short-run-result.ts'

/** The parts of a subject from which plans are drawn. */
type PlanSource = Omit<Subject, 'play'>

/** The length of a short run, as a multiple of the subject's time scale, `pace`. */
const runPaces = 8
/** The rest of a run that ends soon after its first decision. */
const pacesAfterDecision = 2

/** Simulates one of a seed's short runs of a described protocol. The same seed and number give the same run. */
export function searchShortRun<Simulated extends SimulatedNode, State>(
  subject: Subject<Simulated, ParticipantNode<State>>,
  seed: number,
  number: number,
  options: Pick<RunOptions, 'beat'> = {},
): ShortRun {
  const stream = new Draws(seed).for(`short run ${number}`)
  const plan = drawShortPlan(subject, seed, stream)

  // Where messages may be lost, the scheduler already keeps a broadcast from some of its receivers.
  const mayCutBroadcasts = allows(subject, 'crash') && !allows(subject, 'loss')
  const crashesMax = mayCutBroadcasts ? (subject.crashesMax?.(plan) ?? 0) : 0
  if (crashesMax > 0 && (!mayHoldMessages(subject) || chance(stream, 0.5)))
    return searchCutBroadcasts(subject, plan, { stream, crashesMax }, options)

  const scheduler = new MessageScheduler<Simulated>({
    stream,
    nodes: plan.nodes,
    pace: subject.pace,
    latency: timesOf(subject).latency,
    end: plan.duration,
    mayLose: allows(subject, 'loss'),
    mayHold: mayHoldMessages(subject),
  })
  const play: typeof subject.play = (_, context) => {
    scheduler.takeOver(context.world)
    return subject.play(plan, context)
  }

  // The first node to decide is cut off. If that went on for long, it would be a partition.
  const endsSoonAfterDecision = subject.decidesOnce === true || !allows(subject, 'partition')
  let stopAt = Infinity
  const run = beginRun({ ...subject, play }, plan, options, {
    changed: (id, node) => {
      if (node === undefined || node.decided.length === 0 || scheduler.isolated !== undefined) return

      // A wrong decision shows only if the others go on to make their own, and do not simply learn of this one.
      scheduler.isolated = id
      if (endsSoonAfterDecision) stopAt = scheduler.now + pacesAfterDecision * subject.pace
    },
  })

  for (let until = 0; until < Math.min(stopAt, plan.duration); until += subject.pace / 2) run.advance(until)
  const isCutShort = stopAt < plan.duration
  const { violation } = isCutShort ? run : run.outcome()

  const failedPlan = violation && { ...plan, deviations: scheduler.deviations() }
  return { events: run.trace.count, failedPlan }
}

function allows({ faults }: PlanSource, type: FaultType): boolean {
  return faults?.includes(type) ?? true
}

/** A message that is held back is late, and later ones overtake it. */
function mayHoldMessages(subject: PlanSource): boolean {
  return allows(subject, 'latency') && allows(subject, 'reordering')
}

/** Returns the fixed times of a short run. They scale with `pace`, from which a protocol may derive its delay bound. */
function timesOf({ pace }: PlanSource) {
  const unit: Milliseconds = pace / 400
  return {
    // Not a round number, so that few events fall on the same instant, where a replay might order them differently.
    latency: 2.37 * unit,
    diskTime: 0.1 * unit,
    syncTime: unit,
    // All nodes have read their disks and are connected by this time.
    firstInputAt: Math.ceil(20 * unit),
  }
}

/** Generates everything but the fates of the messages. */
function drawShortPlan(subject: PlanSource, seed: number, stream: RandomState): Plan {
  const { pace, sizes } = subject
  const { latency, diskTime, syncTime, firstInputAt } = timesOf(subject)

  // The smallest cluster has the fewest orders of events to try.
  const nodes = nodesOf(chance(stream, 2 / 3) ? Math.min(...sizes) : pick(stream, sizes))
  const links = linksBetween(nodes.map((id) => [id]))
  const duration = firstInputAt + Math.ceil(runPaces * pace)
  const hasReordering = mayHoldMessages(subject) && links.length > 0

  return {
    protocol: subject.name,
    seed,
    nodes,
    settings: subject.settings(stream, nodes),
    latency: { kind: 'uniform', min: latency, max: latency },
    diskTime: { kind: 'uniform', min: diskTime, max: diskTime },
    syncTime: { kind: 'uniform', min: syncTime, max: syncTime },
    skew: {},
    ...(subject.reliableLinks === true && { reliableLinks: true }),
    operations: drawInputs(subject, nodes, stream),
    faults: hasReordering ? [{ type: 'reordering', at: 0, for: duration, links }] : [],
    errands: [],
    deviations: [],
    duration,
    // Only safety is checked.
    patience: 0,
  }
}

/** Gives each node an input. The inputs differ where possible, because nodes with the same one cannot disagree. */
function drawInputs(subject: PlanSource, nodes: readonly NodeId[], stream: RandomState): ClientOperation[] {
  // If no message can be held back, the first input would be dealt with before a later one comes.
  const spread = mayHoldMessages(subject) ? subject.pace * pick(stream, [0, 0.1, 0.4]) : 0
  const { firstInputAt } = timesOf(subject)
  const used = new Set<string>()

  const inputs = nodes.map((node, i) => {
    const candidates = Array.from({ length: 5 }, () => subject.operation(stream))
    const operation = candidates.find((candidate) => !used.has(JSON.stringify(candidate))) ?? candidates[0]
    used.add(JSON.stringify(operation))

    const at = firstInputAt + Math.round(between(stream, 0, spread))
    return { at, client: `client${i + 1}`, node, operation }
  })
  return inputs.toSorted((a, b) => a.at - b.at)
}
