import { chance, pick } from '../draws.ts'
import type { Role } from '../strikes.ts'
import type { Pattern } from './pattern.ts'

// Random scripts of faults in which old messages arrive after a restart or an election. A script is a list of steps,
// which name members by their roles: `leader`, `follower`, or `firstLeader` for the one that led at the beginning.
//
// A step first waits for the event `on`, if it has one, and then for `after` milliseconds. So
// `{ on: 'started', of: 'follower', after: 5, ... }` acts 5 ms after the follower has started. Its fault lasts `for`
// milliseconds, while the next step already begins.
//
// The step `hold` delays the messages that a `group` sends (`out`), receives (`in`) or both during the next `window`
// milliseconds, until the hold ends or a `release` step runs. With `copies`, each message also arrives on time.
//
// The generator draws the details at random:
//
// - `time(min, max)` is between these multiples of `pace`, which is about one election timeout.
// - `brief()` is a time that is too short for a timeout.
// - `restart(role, downTime)` crashes a member or cuts its power.
// - `election()` is a fault or a leadership transfer that usually causes an election.
// - `requests(role)` is a short burst of client requests to a member.

/** Messages from or to the leader arrive after it has restarted or been replaced. By then, it often leads again. */
export const messagesFromThePast: Pattern = (generator) => {
  const { stream, pace } = generator
  // `both` is listed twice to make it twice as likely.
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
export const followerFromThePast: Pattern = (generator) => [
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
export const responsesAcrossRestarts: Pattern = (generator) => {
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
    // It receives no fresh responses for a while, although its connections are not reset. The held ones are released.
    { type: 'partition', group: ['follower'], direction: 'in', resets: false, for: generator.time(0.3, 0.6) },
    { after: generator.time(0.05, 0.3), type: 'release' },
  ]
}
