import { chance, pick } from '../draws.ts'
import type { StepGenerator } from '../strike-steps.ts'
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
// - `admin` requests the change.
// - `partition` cuts the links between a `group` and the other members, or `only` one of them. With `resets`, both
//   sides notice at once.
// - `truncation` crashes the _frail_ member, whose journal loses its last writes, so that its peers must repair it.
// - `requests` sends a burst of client requests to a member.
// - `faultsAt` adds one or two random faults, each at one of the given events. Listing one twice makes it more likely.
//
// Times are random. `instant()` is within a round trip, `long()` suffices for an election, and `time(3, 4)` is between
// three and four election timeouts.

/**
 * Requests a change, often while no voter can be spared. A fault hits when the change is logged or committed, and
 * further ones hit what follows from that.
 */
export const aroundChange: Pattern = (generator) => {
  const { stream } = generator
  const request: Step = { type: 'admin', target: pick<Role>(stream, ['leader', 'leader', 'follower']) }
  const moment = pick<Moment>(stream, ['changeLogged', 'changeLogged', 'changeCommitted'])

  return [
    ...(chance(stream, 0.4) ? withBareMajority(generator, request) : [request]),
    { on: moment, after: generator.instant(), ...faultOfChange(generator) },
    generator.requests('firstLeader'),
    ...faultsAt(generator, ['campaign', 'elected', 'changeLogged', 'changeCommitted']),
    generator.requests('leader'),
  ]
}

/** Cuts off as many voters as the cluster tolerates. The request follows before or after the leader has noticed. */
function withBareMajority(generator: StepGenerator, request: Step): Step[] {
  const resets = chance(generator.stream, 0.7)

  return [
    { type: 'partition', group: ['leader'], fill: 'majority', direction: 'both', resets, for: generator.time(2, 4) },
    { after: generator.time(0, pick(generator.stream, [0.02, 1.5])), ...request },
  ]
}

/** Either any fault at a member that the change concerns, or a partition that keeps the change from some members. */
function faultOfChange(generator: StepGenerator): Step {
  const { stream } = generator
  if (chance(stream, 0.5)) return generator.fault(pick<Role>(stream, ['actor', 'actor', 'leaving', 'follower']))

  const group = pick<Role[]>(stream, [['actor'], ['leaving'], ['actor', 'follower'], ['actor', 'learner']])
  return generator.partition({ group, direction: pick(stream, ['both', 'both', 'in'] as const) })
}

const requestChange: Step = { type: 'admin', target: 'leader' }

/** The frail member loses data during a membership change, and faults then hit its repair. */
export const damageDuringChange: Pattern = (generator) => [
  requestChange,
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
    requestChange,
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

  return [requestChange, ...election, ...voteLossSteps(generator)]
}
