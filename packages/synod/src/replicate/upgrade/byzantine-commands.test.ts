import { expect, test } from 'vitest'
import {
  command,
  encoded,
  FilteredLog,
  openSession,
  votersWith,
} from '../../../test/fixtures/replicate/filtered-log.ts'

// A Byzantine member must not make two releases of Synod diverge with a command that only the later one understands.
// `log.append(proposer, ...operations)` passes one entry through the `ByzantineFilter` to a machine. A member first
// opens a session, and then numbers its commands with `sequence`. The voters are a, b, c and d, and `votersWith` says
// which features they have published. Only a published list of features can show that a voter lacks one.

test('a Byzantine member cannot split two releases with a strict command', () => {
  const keepsLastCommand = { initial: () => 0, apply: (_: number, next: number) => next }
  const log = new FilteredLog(keepsLastCommand)
  log.membership = votersWith({ d: [] })
  log.append('b', openSession('b'))

  // Releases with the feature `strict` mark a command by the first character of its text:
  //
  // - "~" marks a _rich_ command, which may have values beyond JSON.
  // - A space marks a _strict_ command, which is rejected if it leaves a state that JSON cannot carry, such as -0.
  const richFive = '~5'
  const strictMinusZero = ' -0'

  // While d lacks that feature, all members act as d does. They skip "~5", which is not JSON, and accept " -0".
  expect(log.append('b', command({ sequence: 1, text: richFive }))).toBe('skipped')
  // The state is the last command that was applied, so -0 replaces the 7.
  log.append('b', command({ sequence: 2, text: '7' }), command({ sequence: 3, text: strictMinusZero }))
  expect(log.state).toBe(-0)

  // Once d has the feature, the rich command is applied, and the strict one is rejected.
  log.membership = votersWith({ d: ['strict'] })
  log.append('b', command({ sequence: 4, text: richFive }), command({ sequence: 5, text: strictMinusZero }))
  expect(log.state).toBe(5)
})

// A command may have an idempotency key, or the ID of an external client. Both need cluster level 1, which the cluster
// reaches when its upgrade is finalized. Only the key's name and the client's ID vary in these tests.

function commandWithKey(sequence: number, name: string): Uint8Array {
  return command({ sequence, key: { name, fingerprint: 0, time: 0, retention: 1 } })
}

function commandFromClient(sequence: number, id: string): Uint8Array {
  return command({ sequence, client: { id, sequence: 1, lowest: 1, since: 0 } })
}

/** Returns a log at this cluster level, in which member a has a session. */
function logAtLevel(level: 0 | 1): FilteredLog {
  const log = new FilteredLog()
  log.append('a', openSession('a'))
  // Raise the level directly, because the filter would ask for the voters' consent.
  if (level === 1) log.machine.state.perform({ type: 'raise', level }, { index: 0, done: 0, inputs: undefined })
  return log
}

test('keys and clients are refused before the upgrade is finalized', () => {
  const log = logAtLevel(0)

  expect(log.append('a', commandWithKey(1, 'x'))).toBe('skipped')
  expect(log.append('a', commandFromClient(2, 'x'))).toBe('skipped')
})

test('keys and clients are accepted after the upgrade is finalized, unless they are malformed', () => {
  const log = logAtLevel(1)

  expect(log.append('a', commandWithKey(1, 'x'))).toBe('admitted')
  expect(log.append('a', commandFromClient(2, 'x'))).toBe('admitted')

  const malformedName = '\t'.repeat(300)
  expect(log.append('a', commandWithKey(3, malformedName))).toBe('skipped')
  expect(log.append('a', commandFromClient(4, malformedName))).toBe('skipped')
})

test('firing a timer stays forbidden after the upgrade is finalized', () => {
  const log = logAtLevel(1)

  expect(log.append('a', encoded({ type: 'fire', time: 1, isAmongDialects: false }))).toBe('skipped')
})
