import { chance, pick, within } from '../draws.ts'
import type { StepGenerator } from '../strike-steps.ts'
import type { Moment, Role, Step } from '../strikes.ts'
import { faultsAt, type Pattern } from './pattern.ts'

// Patterns for strikes (scripted sequences of faults) that hit elections, writes and catching up.
//
// A step first waits for the cluster event `on`, if it has one, and then for `after` milliseconds. Its fault lasts
// `for` milliseconds, while the next step already begins. Steps name members by role:
//
//   actor        the member at which the awaited event happened
//   leader       the latest leader
//   firstLeader  the member that led when the strike began
//   follower     one other voter
//   learner      a learner, or the follower if there is none
//
// The generator draws random steps and times:
//
//   requests(role)  a short burst of client requests to that member
//   fault(role)     a crash, stall or network fault at that member
//   election()      a step that usually causes an election
//   brief(), long() a time that is too short for a timeout, and one that suffices for an election
//   time(min, max)  a time between these multiples of the election timeout
//
// `faultsAt` adds one or two random faults, each at one of the given events. An event that is listed twice is twice as
// likely. strikes.ts defines all events and types of steps.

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
    // Clients read from every member, while `target` gets 40 requests at intervals of `every` milliseconds.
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
 * Two to five leaders in a row each reach only some of the voters, so the logs diverge. Raft's Figure 8 is one such
 * history. An earlier leader is reconnected when the next is cut off, so it often leads again.
 */
export const divergingLogs: Pattern = (generator) => {
  const roundCount = within(generator.stream, 2, 5)
  const rounds = Array.from({ length: roundCount }, () => roundOfOneLeader(generator))

  return [...rounds.flat(), ...faultsAt(generator, ['stored', 'decided', 'snapshot'])]
}

/** The leader appends entries that only some voters get. The round ends when another election is won. */
function roundOfOneLeader(generator: StepGenerator): Step[] {
  const { stream } = generator
  const fill = pick(stream, ['none', 'none', 'minority', 'majority'] as const)
  const group = pick<Role[]>(stream, [['leader'], ['leader'], ['leader', 'learner']])
  const direction = pick(stream, ['both', 'both', 'out'] as const)
  const resets = chance(stream, 0.7)
  const steps: Step[] = [
    { type: 'partition', group, ...(fill !== 'none' && { fill }), direction, resets, for: generator.time(3, 4) },
  ]

  if (chance(stream, 0.3)) steps.push({ type: 'admin', target: 'leader' })
  steps.push(chance(stream, 0.5) ? generator.flood('leader') : generator.requests('leader'))

  // A leader that reaches a majority has to crash. Its followers may or may not have learned of the commit by then.
  const crash = generator.restart('leader', generator.briefOrLong())
  if (fill === 'majority' || group.length > 1) {
    const moment = pick<Moment>(stream, ['stored', 'decided'])
    const trigger = fill === 'majority' ? { on: moment, after: generator.instant() } : { after: generator.brief() }
    steps.push({ ...trigger, ...crash }, { type: 'heal' })
  } else if (chance(stream, 0.5)) {
    steps.push({ after: generator.brief(), ...crash })
  }

  // Either the next leader is cut off before its first entry can spread, or it writes enough to compact its log.
  if (chance(stream, 0.5)) return [...steps, { on: 'elected', type: 'heal' }]
  return [
    ...steps,
    { on: 'elected', ...generator.requests('actor') },
    { after: generator.time(0.1, 0.8), type: 'heal' },
  ]
}
