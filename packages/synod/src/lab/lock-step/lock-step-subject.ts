import type { NodeId } from '../../core/index.ts'
import type { Joined, LockStep, LockStepMessage } from '../../protocols/lock-step/index.ts'
import {
  declareCheck,
  describeProtocol,
  pick,
  type Participant,
  type Plan,
  type RunContext,
  type Subject,
  type SubjectRun,
} from '../../simulator/index.ts'
import type { SubjectDetails } from '../protocol-entry.ts'
import { withReferees, type RefereesOf } from '../simulation/referee.ts'
import { RememberedDecisions } from '../simulation/remembered-decisions.ts'
import { aimFaults, drawSettings } from './draw-plans.ts'
import { Interruptions } from './interruptions.ts'
import {
  longestRun,
  pace,
  settingsOf,
  type LockStepDescription,
  type LockStepSettings,
  type SimulatedLockStep,
} from './lock-step-description.ts'
import { LockStepNodes } from './lock-step-nodes.ts'
import { LockStepReferee } from './lock-step-referee.ts'
import { lockStepSituations } from './lock-step-situations.ts'
import { RoundChecks } from './round-checks.ts'
import { runInvariants } from './run-invariants.ts'
import { Forgeries } from './traitors.ts'

// Turns the description of a synchronous broadcast algorithm, such as Dolev-Strong, into a "subject": a system that the
// simulator can test. A run has one broadcast, by the node `settings.sender`.
//
// The guarantees hold only if every message arrives within the delay bound (`delayMax`), and few enough nodes are
// faulty. A node is faulty if it is Byzantine (one of the `liars`), or if a crash or a pause "interrupts" it during the
// rounds.

/** A sample value for each setting. Tools validate a user's settings against these. */
export const lockStepDetails: SubjectDetails = {
  settings: { sender: 'a', faults: 1, liars: ['a'], attack: 'random', delayMax: 200, driftMax: 0 },
}

type Node<State, Message> = SimulatedLockStep<State, Message>
type LockStepParticipant<State, Message> = Participant<LockStep<State, Message>, LockStepMessage<Message>, Joined>
export type LockStepSubject<State, Message> = Subject<LockStepParticipant<State, Message>, Node<State, Message>>
type Run<State, Message> = SubjectRun<LockStepParticipant<State, Message>, Node<State, Message>>
/** What the simulator gives to a run: its world of nodes and links, its clock, and a place to report violations. */
type Stage<State, Message> = RunContext<LockStepParticipant<State, Message>>

/** Creates the system under test for a synchronous algorithm, on links that respect its delay bound. */
export function lockStepSubject<State, Message>(
  description: LockStepDescription<State, Message>,
): LockStepSubject<State, Message> {
  const { name, sizes, values, faults: faultTypes } = description
  return {
    name,
    sizes,
    // The time scale from which delays and the durations of faults are derived.
    pace,
    faults: faultTypes,
    // The nodes write to disk.
    durable: true,
    // The number of nodes whose disk may lose data.
    frail: () => 0,
    settings: (stream, nodes) => drawSettings(description, stream, nodes),
    operation: (stream) => ({ propose: pick(stream, values) }),
    // Adapts the plan's faults so that they coincide with the broadcast.
    aimFaults: (stream, plan) => aimFaults(description, stream, plan),
    play: (plan, stage) => play(description, plan, stage),
  }
}

/** Prepares one run of a plan. */
function play<State, Message>(
  description: LockStepDescription<State, Message>,
  plan: Plan,
  stage: Stage<State, Message>,
): Run<State, Message> {
  const { nodes } = plan
  const { name, codec, values, rules = [] } = description
  const settings = settingsOf(description, plan)

  const interruptions = new Interruptions(plan, stage.world)
  // The Byzantine nodes, also called traitors, note in `forgeries` which of their messages are invalid. `checks` looks
  // that up, instead of trusting the algorithm's own validation.
  const forgeries = new Forgeries<Message>()
  const checks = new RoundChecks(stage, { nodes, liars: settings.liars, rules, forgeries })
  const stream = stage.world.draws.for('traitors')
  const nodeFactory = new LockStepNodes({ description, nodes, settings, checks, forgeries, stream })

  // Describe the protocol in the simulator's general form. A referee checks what one node writes, sends and schedules.
  const protocol = withReferees<LockStep<State, Message>, LockStepMessage<Message>, Joined>(
    {
      name,
      codec,
      make: (env) => nodeFactory.make(env),
      inputs: { propose: (random) => pick(random, values) },
      // The nodes that must make progress after the faults have ended: all honest ones that are running. `settled`
      // below defines progress.
      quorum: 'all that work',
      liars: () => settings.liars,
      invariants: runInvariants(description, settings, interruptions),
      // The coverage goals, which some runs must reach.
      situations: lockStepSituations(description, settings, forgeries),
      // The `working` nodes have made progress once each of them has decided, or was interrupted.
      settled: (working) => working.every(({ id, decided }) => decided.length > 0 || interruptions.nodes.has(id)),
    },
    prepareReferees(nodes, settings, stage),
  )
  const run = describeProtocol(protocol).play(plan, stage)

  // Replace two methods of the general run: `submit`, and `faultsOverlapped`, which tells the simulator whether any
  // fault happened while the protocol was at work.
  const originalFaultsOverlapped = run.faultsOverlapped?.bind(run)
  return Object.assign(run, {
    submit: timelySubmit(run, plan, stage, settings, interruptions),
    // A Byzantine node is a fault that lasts for the whole run.
    faultsOverlapped: () => settings.liars.length > 0 || originalFaultsOverlapped?.(),
  })
}

/**
 * Returns a function that creates a node's two referees. One checks its rounds, and the other that it remembers its
 * decision after a restart. A Byzantine node has none, because it may do anything.
 */
function prepareReferees<State, Message>(
  nodes: readonly NodeId[],
  settings: LockStepSettings,
  stage: Stage<State, Message>,
): RefereesOf<LockStepMessage<Message>, Joined> {
  const check = declareCheck(stage, 'rounds begin and end by the rules')
  const decisions = new RememberedDecisions(stage)

  return (id) =>
    settings.liars.includes(id) ? [] : [new LockStepReferee(id, nodes, settings, check), decisions.refereeOf(id)]
}

/**
 * Wraps a run's `submit`, through which a client asks a node to begin the broadcast. The wrapper lets the broadcast
 * begin only if the delay bound will hold until its end.
 *
 * A run has two periods:
 *
 * 1. Until `plan.duration`, the simulator injects faults. A request that comes at a bad time is rejected, and a later
 *    one can begin the broadcast.
 * 2. Then comes the liveness check. The simulator cuts all links, reconnects the nodes that must make progress, and
 *    sends each of them one last request. A request that comes too early is postponed, because no other will follow.
 *
 * The cut between the two would break the delay bound, so no broadcast may be in progress then.
 */
function timelySubmit<State, Message>(
  run: Run<State, Message>,
  plan: Plan,
  stage: Stage<State, Message>,
  settings: LockStepSettings,
  interruptions: Interruptions,
): Run<State, Message>['submit'] {
  const { world } = stage
  const originalSubmit = run.submit.bind(run)
  const { sender, delayMax } = settings

  return (id, client, operation, answer) => {
    const haveFaultsEnded = stage.now() >= plan.duration
    // The broadcast, which takes at most `longestRun`, must end before the links are cut, or begin afterwards.
    const isInTime = haveFaultsEnded || stage.now() + longestRun(settings) < plan.duration
    // During the faults, only the sender may begin the broadcast, unless it is down.
    const isItsTurn = haveFaultsEnded || id === sender || !world.isUp(sender)
    if (!isInTime || !isItsTurn) return answer('rejected')

    if (areConnected(stage)) {
      // From now on, a crash or a pause makes a node count as faulty.
      interruptions.begin()
      return originalSubmit(id, client, operation, answer)
    }

    // Some node is still connecting.
    if (!haveFaultsEnded) return answer('rejected')

    // Try again later. `play` installs this wrapper as `run.submit`, so the request passes through all checks again.
    world.schedule.after(delayMax, () => world.act(id, () => run.submit(id, client, operation, answer)))
  }
}

/** Whether all running nodes have accepted each other's handshake. Before that, no message arrives in time. */
function areConnected<State, Message>({ world }: Stage<State, Message>): boolean {
  const up = [...world.nodes.values()].filter(({ id }) => world.isUp(id))
  return up.every(({ id, welcomedBy }) => up.every((other) => other.id === id || welcomedBy.has(other.id)))
}
