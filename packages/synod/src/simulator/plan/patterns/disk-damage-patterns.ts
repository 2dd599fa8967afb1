import { chance, pick } from '../draws.ts'
import type { StepGenerator } from '../strike-steps.ts'
import type { Moment, Step } from '../strikes.ts'
import { faultsAt, type Pattern } from './pattern.ts'

// Patterns for strikes (scripted sequences of faults) that damage the disk of one member, the `frail` one. The step
// `truncation` crashes it, and its journal loses its last writes. Its peers must then repair it.
//
// How to read a step (strikes.ts has the full list):
//
//     on, of, after   It waits for the event `on`, at the member `of`, and then for `after` milliseconds.
//     for             How long its fault lasts. The next step begins meanwhile.
//     group           The members whose links a `partition` cuts, or whose messages a `hold` delays.
//     only, except    Narrow down the members at the other end of those links.
//     resets          Whether a partition also closes the connections, so that both sides notice it at once.
//
// Members are named by role. The `actor` is where the awaited event happened, `firstLeader` led when the strike began,
// and `follower` is one other voter.
//
// The generator's times are random: `instant()` is within a round trip, `brief()` is too short for a timeout, `long()`
// suffices for an election, and `time(min, max)` is between these multiples of the election timeout (`pace`).

/**
 * Steps that make the frail member forget a vote of which only the candidate knows. The candidate is then cut off for a
 * while, so that the frail member is repaired without hearing of that vote. An earlier step must cause the election.
 */
export function voteLossSteps(generator: StepGenerator): Step[] {
  const holdTime = generator.time(2, 4)

  return [
    // Only the frail member receives the candidate's request for votes. Its messages to the other members are held for
    // the whole time (`window`), and no `copies` get through.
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
    // End any partition with which an earlier step has caused the election.
    { type: 'heal' },
    // The candidate, which alone knows of that vote, is cut off during the repair.
    { type: 'partition', group: ['candidate'], direction: 'both', resets: false, for: generator.briefOrLong() },
    // Clients send a burst of requests to the old leader, both during the repair and after it.
    generator.requests('firstLeader'),
    { on: 'repaired', ...generator.requests('firstLeader') },
  ]
}

/** The frail member forgets its vote in an ordinary election. */
export const forgottenVote: Pattern = (generator) => [generator.election(), ...voteLossSteps(generator)]

/** The frail member forgets entries that only the leader shares with it. */
export const forgottenEntries: Pattern = (generator) => [
  // The leader's new entries reach only the frail member.
  { type: 'partition', group: ['leader'], direction: 'out', except: 'frail', resets: false, for: generator.long() },
  generator.requests('leader'),
  // The frail member stores them, and loses them again.
  { on: 'stored', of: 'frail', after: generator.instant(), ...generator.truncation() },
  // A fault hits the leader, which now has the only copy. An event that is listed twice is twice as likely.
  { on: pick<Moment>(generator.stream, ['repairBegan', 'repaired', 'repaired']), ...generator.fault('firstLeader') },
]

/** The frail member is damaged at any moment, and the repair is disturbed. */
export const duringRepair: Pattern = (generator) => {
  const { stream } = generator
  const damageInElection = (): Step[] => [
    generator.election(),
    { on: pick<Moment>(stream, ['vote', 'elected']), ...generator.truncation() },
  ]
  const damageInWrites = (): Step[] => [
    generator.requests('frail'),
    { on: pick<Moment>(stream, ['decided', 'acknowledged']), ...generator.truncation() },
  ]

  const damage = chance(stream, 0.5) ? damageInElection() : damageInWrites()
  const secondDamage: Step[] = chance(stream, 0.3) ? [{ after: generator.brief(), ...generator.truncation() }] : []
  // `faultsAt` adds one or two random faults, each at one of these events.
  return [...damage, ...faultsAt(generator, ['repairBegan', 'repaired']), ...secondDamage]
}

/**
 * The frail member's disk goes back to an older copy, and only one peer, the witness (here `follower`), has seen the
 * member in the lost period. The member then writes a lot with the others before it meets the witness again.
 */
export const lateWitness: Pattern = (generator) => {
  const lostPeriod = generator.time(0.6, 1.2)

  return [
    { type: 'partition', group: ['frail'], direction: 'both', except: 'follower', resets: false, for: lostPeriod },
    // Take a copy of the disk now, and restart the member on that copy at the end of the period. Each of these steps
    // crashes the member, for just 1 ms.
    { type: 'copy', for: 1 },
    { after: lostPeriod, type: 'revert', for: 1 },
    // From now on, the member reaches everyone except the witness.
    { type: 'partition', group: ['frail'], direction: 'both', only: 'follower', resets: false, for: generator.long() },
    generator.requests('leader'),
  ]
}
