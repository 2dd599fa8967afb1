import { chance, pick } from './draws.ts'
import type { StepGenerator } from './strike-steps.ts'
import type { Moment, Role, Step } from './strikes.ts'

/**
 * Generates the steps of one kind of strike. A strike is a scripted sequence of faults in a simulated run, and
 * `drawStrikes` builds each from one of the patterns in this file.
 *
 * A step first waits for the cluster event `on`, if it has one, and then for `after` milliseconds. So
 * `{ on: 'elected', after: 5, type: 'crash', target: 'actor', for: 100 }` crashes the next leader 5 ms after its
 * election, and keeps it down for 100 ms. The next step begins meanwhile. With `of`, the event counts only at that
 * member.
 *
 * Steps name members by role:
 *
 * - `actor` is the member at which the awaited event happened.
 * - `leader` is the latest leader, and `firstLeader` the one that led when the strike began.
 * - `follower` is one other voter, and the same one throughout the strike.
 * - `learner` is a member without a vote, and `leaving` a voter that is being removed. If the cluster has no such
 *   member, the role means `follower`.
 * - `frail` is the member whose disk may be damaged.
 *
 * These actions need a word of explanation (strikes.ts defines all events, roles and actions):
 *
 * - `partition` cuts the links between a `group` and the other members, in one `direction` or both. `only` and `except`
 *   narrow down the other members, and `resets` closes the connections first. `heal` ends the strike's partitions.
 * - `hold` delays the messages that are sent on such links within `window`, until a `release` step. With `copies`, they
 *   also arrive on time.
 * - `truncation` crashes the frail member, and its journal loses its last writes. The member must then be repaired.
 * - `requests` sends client operations to one member. `reads` makes a client read from all members after each event.
 *
 * The generator's times are random: `instant()` is within a round trip, `brief()` is too short for a timeout, `long()`
 * suffices for an election, and `time(min, max)` is between these multiples of the election timeout (`pace`).
 */
export type Pattern = (generator: StepGenerator) => Step[]

/** One or two random faults. Each waits for one of these events, and hits its actor, the leader or a follower. */
function faultsAt(generator: StepGenerator, moments: readonly Moment[]): Step[] {
  const { stream } = generator
  const fault = (): Step => {
    const target = pick<Role>(stream, ['actor', 'actor', 'leader', 'follower'])
    return { on: pick(stream, moments), after: generator.instant(), ...generator.fault(target) }
  }

  return chance(stream, 0.5) ? [fault()] : [fault(), fault()]
}

/** Faults hit while the members campaign and vote. */
const duringElection: Pattern = (generator) => [
  generator.requests('leader'),
  { after: generator.brief(), ...generator.election() },
  ...faultsAt(generator, ['campaign', 'vote', 'elected', 'elected']),
  generator.requests('leader'),
]

/** Faults hit while the leader transfers its leadership. */
const duringHandover: Pattern = (generator) => [
  generator.requests(pick<Role>(generator.stream, ['leader', 'follower'])),
  { after: generator.brief(), type: 'transfer', target: 'follower' },
  ...faultsAt(generator, ['handover', 'campaign', 'deposed']),
]

/** Faults hit while writes are stored, decided and acknowledged. */
const duringWrites: Pattern = (generator) => [
  generator.requests(pick<Role>(generator.stream, ['leader', 'follower', 'learner'])),
  ...faultsAt(generator, ['stored', 'decided', 'acknowledged']),
  { on: 'elected', ...generator.requests('follower') },
]

/** One member has a steady stream of requests, so that its commands and reads overlap if the members are distant. */
const fullPipeline: Pattern = (generator) => {
  const target = pick<Role>(generator.stream, ['leader', 'follower'])

  return [
    { type: 'reads', for: generator.long() },
    { type: 'requests', target, count: 40, every: generator.time(0.005, 0.04) },
    { after: generator.time(0.2, 0.8), ...generator.fault(pick<Role>(generator.stream, [target, 'leader'])) },
  ]
}

/** A member falls behind, and is struck while it starts or catches up. */
const duringCatchUp: Pattern = (generator) => [
  generator.restart('follower', generator.long()),
  { type: 'requests', target: 'leader', count: 30, every: generator.time(0.01, 0.04) },
  ...faultsAt(generator, ['started', 'snapshot']),
]

/** A member's state machine falls behind its log, while clients use the cluster and an election may take place. */
const laggingState: Pattern = (generator) => {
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
const leaderInMinority: Pattern = (generator) => [
  generator.partition({ group: ['leader', 'learner'], direction: 'both' }),
  generator.requests(pick<Role>(generator.stream, ['firstLeader', 'learner'])),
  { on: 'elected', ...generator.requests('actor') },
]

/** Successive leaders each get their entries to one follower at most, so the logs diverge (Raft's Figure 8). */
const divergingLogs: Pattern = (generator) => {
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

/** Messages from or to the leader arrive after it has restarted or been replaced. By then, it often leads again. */
const messagesFromThePast: Pattern = (generator) => {
  const { stream, pace } = generator
  const direction = pick(stream, ['both', 'both', 'in', 'out'] as const)
  // The leader's messages are held for this long before it is interrupted.
  const window = generator.time(0.12, 0.3)
  const interruption = chance(stream, 0.7) ? generator.restart('leader', generator.brief()) : generator.election()

  return [
    generator.requests(pick<Role>(stream, ['leader', 'follower'])),
    { type: 'hold', group: ['leader'], direction, window, copies: chance(stream, 0.5), for: 4 * pace },
    { after: window, ...interruption },
    // Give the leadership back to the first leader, and then let the old messages arrive.
    { on: 'elected', after: generator.time(0.3, 0.6), type: 'transfer', target: 'firstLeader' },
    { after: generator.time(0.01, 0.5), type: 'release' },
    generator.requests('leader'),
  ]
}

/** A follower's messages arrive after it has restarted, and so do the responses to them. */
const followerFromThePast: Pattern = (generator) => [
  generator.hold({ group: ['follower'], direction: pick(generator.stream, ['both', 'in', 'out'] as const) }),
  generator.requests('follower'),
  { after: generator.brief(), ...generator.restart('follower', generator.brief()) },
  { on: 'started', of: 'follower', ...generator.requests('follower') },
  { after: generator.brief(), type: 'release' },
]

/**
 * A member restarts twice, so both new processes number their requests alike. The second process then gets the
 * responses that were meant for the first.
 */
const responsesAcrossRestarts: Pattern = (generator) => {
  const { pace } = generator
  const uptime = generator.time(0.4, 0.9)

  return [
    { type: 'reads', for: 3 * pace },
    // The first new process sends requests. Copies of its messages, and of the responses, are held back.
    generator.restart('follower', 1),
    { type: 'hold', group: ['follower'], direction: 'both', window: uptime, copies: true, for: 3 * pace },
    { on: 'started', of: 'follower', ...generator.requests('follower') },
    // The second new process sends requests too.
    { after: uptime, ...generator.restart('follower', 1) },
    { on: 'started', of: 'follower', after: generator.time(0.1, 0.5), ...generator.requests('follower') },
    // It receives no fresh responses for a while, and the held ones are released.
    { type: 'partition', group: ['follower'], direction: 'in', resets: false, for: generator.time(0.3, 0.6) },
    { after: generator.time(0.05, 0.3), type: 'release' },
  ]
}

/**
 * Steps that make the frail member forget a vote of which only the candidate knows. The candidate is then cut off for a
 * while, so that the frail member is repaired without hearing of that vote. An earlier step must cause the election.
 */
function voteLossSteps(generator: StepGenerator): Step[] {
  const holdTime = generator.time(2, 4)

  return [
    // Only the frail member receives the candidate's request for votes.
    {
      on: 'campaign',
      type: 'hold',
      group: ['actor'],
      direction: 'out',
      except: 'frail',
      window: holdTime,
      copies: false,
      for: holdTime,
    },
    // The frail member votes, and loses the record of its vote.
    { on: 'vote', of: 'frail', ...generator.truncation() },
    { type: 'heal' },
    // The candidate, which alone knows of that vote, is cut off during the repair.
    { type: 'partition', group: ['candidate'], direction: 'both', resets: false, for: generator.briefOrLong() },
    generator.requests('firstLeader'),
    { on: 'repaired', ...generator.requests('firstLeader') },
  ]
}

/** The frail member forgets its vote in an ordinary election. */
const forgottenVote: Pattern = (generator) => [generator.election(), ...voteLossSteps(generator)]

/** The frail member forgets entries that only the leader shares with it. */
const forgottenEntries: Pattern = (generator) => [
  { type: 'partition', group: ['leader'], direction: 'out', except: 'frail', resets: false, for: generator.long() },
  generator.requests('leader'),
  { on: 'stored', of: 'frail', after: generator.instant(), ...generator.truncation() },
  { on: pick<Moment>(generator.stream, ['repairBegan', 'repaired', 'repaired']), ...generator.fault('firstLeader') },
]

/** The frail member is damaged at any moment, and the repair is disturbed. */
const duringRepair: Pattern = (generator) => {
  const { stream } = generator
  const damage: Step[] = chance(stream, 0.5)
    ? [generator.election(), { on: pick<Moment>(stream, ['vote', 'elected']), ...generator.truncation() }]
    : [
        generator.requests('frail'),
        { on: pick<Moment>(stream, ['decided', 'acknowledged']), ...generator.truncation() },
      ]

  const again: Step[] = chance(stream, 0.3) ? [{ after: generator.brief(), ...generator.truncation() }] : []
  return [...damage, ...faultsAt(generator, ['repairBegan', 'repaired']), ...again]
}

/**
 * The frail member's disk goes back to an older copy, and only one peer, the witness (here `follower`), has seen the
 * member in the lost period. The member then writes a lot with the others before it meets the witness again.
 */
const lateWitness: Pattern = (generator) => {
  const lostPeriod = generator.time(0.6, 1.2)

  return [
    { type: 'partition', group: ['frail'], direction: 'both', except: 'follower', resets: false, for: lostPeriod },
    // Take a copy of the disk now, and restart the member on that copy at the end of the period.
    { type: 'copy', for: 1 },
    { after: lostPeriod, type: 'revert', for: 1 },
    // From now on, the member reaches everyone except the witness.
    { type: 'partition', group: ['frail'], direction: 'both', only: 'follower', resets: false, for: generator.long() },
    generator.requests('leader'),
  ]
}

/** Faults hit while a membership change is logged or committed. */
const duringChange: Pattern = (generator) => [
  ...faultsAt(generator, ['changeLogged', 'changeLogged', 'changeCommitted']),
  generator.requests('leader'),
]

/** Some members do not learn of a change, and hold an election with the old voters. */
const changeKnownToFew: Pattern = (generator) => [
  {
    on: 'changeLogged',
    ...generator.partition({
      group: pick<Role[]>(generator.stream, [['actor'], ['leaving'], ['actor', 'follower'], ['actor', 'learner']]),
      direction: 'both',
    }),
  },
  generator.requests('firstLeader'),
  ...faultsAt(generator, ['campaign', 'elected', 'changeCommitted']),
]

/** The frail member loses data during a membership change, and faults then hit its repair. */
const damageDuringChange: Pattern = (generator) => [
  {
    on: pick<Moment>(generator.stream, ['changeLogged', 'changeCommitted']),
    after: generator.instant(),
    ...generator.truncation(),
  },
  ...faultsAt(generator, ['repairBegan', 'repaired']),
]

/** The frail member is repaired by peers that disagree about who the members are, while the one that left is silent. */
const repairAfterMissedChange: Pattern = (generator) => {
  const cut = { type: 'partition', direction: 'both', resets: false, for: generator.time(3, 4) } as const

  return [
    { on: 'changeLogged', ...cut, group: ['actor'], only: 'follower' },
    { on: 'changeCommitted', ...cut, group: ['leaving'] },
    { after: generator.instant(), ...generator.truncation() },
  ]
}

/** The voter that a change removes is the candidate whose vote is forgotten. */
const forgottenVoteDuringChange: Pattern = (generator) => {
  const election: Step[] = chance(generator.stream, 0.5)
    ? [
        {
          on: 'changeLogged',
          type: 'partition',
          group: ['actor'],
          direction: 'out',
          resets: true,
          for: generator.long(),
        },
      ]
    : [{ on: 'changeLogged', type: 'transfer', target: 'leaving' }]

  return [...election, ...voteLossSteps(generator)]
}

/** A pattern, and what a run must have for it. */
interface PatternEntry {
  readonly pattern: Pattern
  /** Whether the pattern damages a disk, and so needs a frail member. */
  readonly damages: boolean
  /** Whether the pattern waits for a membership change. */
  readonly changes: boolean
}

export const patterns: readonly PatternEntry[] = [
  { pattern: duringElection, damages: false, changes: false },
  { pattern: duringHandover, damages: false, changes: false },
  { pattern: duringWrites, damages: false, changes: false },
  { pattern: fullPipeline, damages: false, changes: false },
  { pattern: duringCatchUp, damages: false, changes: false },
  { pattern: laggingState, damages: false, changes: false },
  { pattern: leaderInMinority, damages: false, changes: false },
  { pattern: divergingLogs, damages: false, changes: false },
  { pattern: messagesFromThePast, damages: false, changes: false },
  { pattern: followerFromThePast, damages: false, changes: false },
  { pattern: responsesAcrossRestarts, damages: false, changes: false },
  { pattern: forgottenVote, damages: true, changes: false },
  { pattern: forgottenEntries, damages: true, changes: false },
  { pattern: duringRepair, damages: true, changes: false },
  { pattern: lateWitness, damages: true, changes: false },
  { pattern: duringChange, damages: false, changes: true },
  { pattern: changeKnownToFew, damages: false, changes: true },
  { pattern: damageDuringChange, damages: true, changes: true },
  { pattern: repairAfterMissedChange, damages: true, changes: true },
  { pattern: forgottenVoteDuringChange, damages: true, changes: true },
]
