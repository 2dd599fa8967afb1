import { expect, test } from 'vitest'
import {
  machineUnderPbft,
  machineWithLimits,
  TextMachine,
  withKey,
} from '../../../test/fixtures/replicate/text-machine.ts'

// A command that repeats an idempotency key gets the first outcome, until the key's _retention_ of 100 ms has passed.
//
// The machine's state is a text, to which a command appends `add`. `run` returns the new text, the message of the
// command's error, or the code of any other outcome. `withKey(name, { time })` gives the command a key, and says when
// it is proposed, in milliseconds.

test.each([
  // A key must not be reused for another command. Normally, members notice that by the command's fingerprint, a hash
  // that its proposer computes. In these tests, the first command has the fingerprint 0.
  { faults: 'crash', newMachine: () => new TextMachine(), fingerprintOfOtherCommand: 1 },
  // A lying member could copy the first command's fingerprint, so the other command must be refused even then.
  // At level 2, the time is still that of the command, which the test can choose.
  { faults: 'Byzantine', newMachine: () => machineUnderPbft({ level: 2 }), fingerprintOfOtherCommand: 0 },
])(
  'with $faults faults, a key keeps its first outcome for its retention, and refuses another command',
  ({ newMachine, fingerprintOfOtherCommand }) => {
    const tester = newMachine()

    expect(tester.run({ fails: true }, withKey('bad'))).toBe('failed after ""')
    expect(tester.run({ add: 'a' }, withKey('k'))).toBe('a')
    expect(tester.run({ add: 'b' }, withKey('other', { time: 99 }))).toBe('ab')

    // Just before the retention ends, the same command gets its first outcome, even with white space around its text.
    expect(tester.run({}, { ...withKey('k', { time: 99 }), text: ' {"add":"a"}\t' })).toBe('a')

    const reusedKey = withKey('k', { time: 99, fingerprint: fingerprintOfOtherCommand })
    expect(tester.run({ add: 'b' }, reusedKey)).toBe('key-reused')

    // A rejection is kept too. If the command ran again, its message would have the state "ab".
    expect(tester.run({ fails: true }, withKey('bad', { time: 99 }))).toBe('failed after ""')

    // After the retention, the command runs again. The expired key "bad" is removed, which leaves "k" and "other".
    expect(tester.run({ add: 'a' }, withKey('k', { time: 100 }))).toBe('aba')
    expect(tester.machine.state.system.keys.size).toBe(2)
  },
)

test('a full table of keys refuses new ones, and a large result is not applied twice', () => {
  // The table is full once the length of its keys and their outcomes reaches `keysLength`. So one key fills this one.
  const tester = machineWithLimits({ keysLength: 1 })
  const large = { add: 'x'.repeat(20_000) }

  expect(tester.run(large, withKey('k'))).toHaveLength(20_000)
  expect(tester.run({ add: 'b' }, withKey('new', { time: 99 }))).toBe('too-many-keys')
  // The result was too long to be stored, but the key still knows that the command was applied.
  expect(tester.run(large, withKey('k', { time: 99 }))).toBe('forgotten')
  // The first key has expired, so there is space again.
  expect(tester.run({ add: 'b' }, withKey('new', { time: 100 }))).toHaveLength(20_001)
})

test('a lower retention frees a full table at once, and keeps the keys that are younger', () => {
  // Two keys fill the table.
  const tester = machineWithLimits({ keysLength: 25 })
  tester.run({ add: 'a' }, withKey('old', { time: 0 }))
  tester.run({ add: 'b' }, withKey('young', { time: 40 }))
  expect(tester.run({ add: 'c' }, withKey('new', { time: 50 }))).toBe('too-many-keys')

  // With this retention, the old key has already expired, and the young one expires at 60.
  tester.setKeyRetention({ retention: 20, time: 50 })

  expect(tester.run({ add: 'c' }, withKey('new', { time: 50 }))).toBe('abc')
  expect(tester.run({ add: 'b' }, withKey('young', { time: 59 }))).toBe('ab')
  expect(tester.run({ add: 'b' }, withKey('young', { time: 60 }))).toBe('abcb')
})

// The cluster level rises once all members run a newer release. At level 1, each key is stored with its own expiry.
// From level 2 on, the cluster sets one retention for all keys.
test('a key from level 1 expires as it was stored, or one retention after the cluster has set that', () => {
  const tester = new TextMachine({ level: 1 })
  tester.run({ add: 'a' }, withKey('early', { time: 0 }))
  tester.run({ add: 'b' }, withKey('late', { time: 80 }))

  // The keys were stored to expire at 100 and 180. The early key still expires at 100, and the late one now at 90 + 20.
  tester.perform({ type: 'raise', level: 2 })
  tester.setKeyRetention({ retention: 20, time: 90 })

  expect(tester.run({ add: 'a' }, withKey('early', { time: 99 }))).toBe('a')
  expect(tester.run({ add: 'a' }, withKey('early', { time: 100 }))).toBe('aba')
  expect(tester.run({ add: 'b' }, withKey('late', { time: 109 }))).toBe('ab')
  expect(tester.run({ add: 'b' }, withKey('late', { time: 110 }))).toBe('abab')
})
