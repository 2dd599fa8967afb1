import { chance, pick } from '../draws.ts'
import type { Role, Step } from '../strikes.ts'
import { faultsAt, type Pattern } from './pattern.ts'

// Patterns for strikes (scripted sequences of faults) that hit elections, writes and catching up.
//
// A step first waits for the cluster event `on`, if it has one, and then for `after` milliseconds. With `of`, the event
// counts only at that member. The step's fault lasts `for` milliseconds, while the next step already begins.
// Steps name members by role: `actor` is the member at which the awaited event happened, `leader` is the latest leader,
// `firstLeader` led when the strike began, and `follower` is one other voter, which also stands in for a missing
// `learner`. `faultsAt` adds one or two random faults, each at one of the given events.
//
// The generator's times are random: `instant()` is within a round trip, `brief()` is too short for a timeout, `long()`
// suffices for an election, and `time(min, max)` is between these multiples of the election timeout (`pace`).

/** Faults hit while the members campaign and vote. */
export const duringElection: Pattern = (generator) => [
  generator.requests('leader'),
  { after: generator.brief(), ...generator.election() },
  ...faultsAt(generator, ['campaign', 'vote', 'elected', 'elected']),
  generator.requests('leader'),
]

/** Faults hit while the leader transfers its leadership. */
export const duringHandover: Pattern = (generator) => [
  generator.requests(pick<Role>(generator.stream, ['leader', 'follower'])),
  { after: generator.brief(), type: 'transfer', target: 'follower' },
  ...faultsAt(generator, ['handover', 'campaign', 'deposed']),
]

/** Faults hit while writes are stored, decided and acknowledged. */
export const duringWrites: Pattern = (generator) => [
  generator.requests(pick<Role>(generator.stream, ['leader', 'follower', 'learner'])),
  ...faultsAt(generator, ['stored', 'decided', 'acknowledged']),
  { on: 'elected', ...generator.requests('follower') },
]

/** One member has a steady stream of requests, so that its commands and reads overlap if the members are distant. */
export const fullPipeline: Pattern = (generator) => {
  const target = pick<Role>(generator.stream, ['leader', 'follower'])

  return [
    { type: 'reads', for: generator.long() },
    { type: 'requests', target, count: 40, every: generator.time(0.005, 0.04) },
    { after: generator.time(0.2, 0.8), ...generator.fault(pick<Role>(generator.stream, [target, 'leader'])) },
  ]
}

/** A member falls behind, and is struck while it starts or catches up. */
export const duringCatchUp: Pattern = (generator) => [
  generator.restart('follower', generator.long()),
  { type: 'requests', target: 'leader', count: 30, every: generator.time(0.01, 0.04) },
  ...faultsAt(generator, ['started', 'snapshot']),
]

/** A member's state machine falls behind its log, while clients use the cluster and an election may take place. */
export const laggingState: Pattern = (generator) => {
  const { stream } = generator
  const disturbance: Step[] = chance(stream, 0.5) ? [{ after: generator.brief(), ...generator.election() }] : []

  return [
    { type: 'stalledApply', target: pick<Role>(stream, ['leader', 'follower']), for: generator.briefOrLong() },
    generator.requests('follower'),
    generator.requests('leader'),
    ...disturbance,
  ]
}

/**
 * The leader and one other member are cut off together, and one of them gets requests while the rest elect a leader.
 */
export const leaderInMinority: Pattern = (generator) => [
  generator.partition({ group: ['leader', 'learner'], direction: 'both' }),
  generator.requests(pick<Role>(generator.stream, ['firstLeader', 'learner'])),
  { on: 'elected', ...generator.requests('actor') },
]

/** Successive leaders each get their entries to one follower at most, so the logs diverge (Raft's Figure 8). */
export const divergingLogs: Pattern = (generator) => {
  const isolateAndCrashLeader = (): Step[] => [
    generator.partition({
      group: ['leader'],
      direction: 'out',
      ...(chance(generator.stream, 0.5) && { except: 'follower' }),
    }),
    generator.requests('leader'),
    { after: generator.brief(), type: 'crash', target: 'leader', for: generator.brief() },
  ]

  return [
    ...isolateAndCrashLeader(),
    { on: 'elected', type: 'heal' },
    ...isolateAndCrashLeader(),
    { on: 'elected', type: 'heal' },
    ...faultsAt(generator, ['stored', 'decided']),
  ]
}
