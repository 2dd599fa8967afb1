import { chance, pick } from '../draws.ts'
import type { Moment, Role, Step } from '../strikes.ts'
import { voteLossSteps } from './disk-damage-patterns.ts'
import { faultsAt, type Pattern } from './pattern.ts'

// Patterns for strikes (scripted sequences of faults) that hit a membership change.
//
// A step first waits for the cluster event `on`, if it has one, and then for `after` milliseconds. It names members by
// role: `actor` is the member at which the awaited event happened, `leaving` is a voter that the change removes,
// `firstLeader` led when the strike began, and `follower` is one other voter.
//
// The actions:
//
// - `partition` cuts the links between a `group` and the other members, or `only` one of them. With `resets`, both
//   sides notice at once.
// - `truncation` crashes the _frail_ member, whose journal loses its last writes, so that its peers must repair it.
// - `requests` sends a burst of client requests to a member.
// - `faultsAt` adds one or two random faults, each at one of the given events. Listing one twice makes it more likely.
//
// Times are random. `instant()` is within a round trip, `long()` suffices for an election, and `time(3, 4)` is between
// three and four election timeouts.

/** Faults hit while a membership change is logged or committed. */
export const duringChange: Pattern = (generator) => [
  ...faultsAt(generator, ['changeLogged', 'changeLogged', 'changeCommitted']),
  generator.requests('leader'),
]

/** Some members do not learn of a change, and hold an election with the old voters. */
export const changeKnownToFew: Pattern = (generator) => [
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
export const damageDuringChange: Pattern = (generator) => [
  {
    on: pick<Moment>(generator.stream, ['changeLogged', 'changeCommitted']),
    after: generator.instant(),
    ...generator.truncation(),
  },
  ...faultsAt(generator, ['repairBegan', 'repaired']),
]

/** The frail member is repaired by peers that disagree about who the members are, while the one that left is silent. */
export const repairAfterMissedChange: Pattern = (generator) => {
  const cut = { type: 'partition', direction: 'both', resets: false, for: generator.time(3, 4) } as const

  return [
    // One follower is cut off from the member that logs the change, and so misses it.
    { on: 'changeLogged', ...cut, group: ['actor'], only: 'follower' },
    // The removed voter falls silent, and then the frail member loses data.
    { on: 'changeCommitted', ...cut, group: ['leaving'] },
    { after: generator.instant(), ...generator.truncation() },
  ]
}

/**
 * An election begins during a change, and the frail member votes in it and then forgets its vote (`voteLossSteps`).
 * The aim is that the candidate is the voter that the change removes.
 */
export const forgottenVoteDuringChange: Pattern = (generator) => {
  // To cause the election, either silence the leader that has logged the change, or hand over to the leaving voter.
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
