import { expect, test } from 'vitest'
import { simpleMembership } from '../../core/index.ts'
import { encodeValue } from '../../machine/index.ts'
import { writeContact } from '../../member/index.ts'
import { commandRulesFor } from './command-rules.ts'

// A command carries the rules by which all members apply it. They depend on the features that the members publish.
//
// Normally a command is _strict_, which means that it is applied with the checks of the current release. A member of an
// earlier release lacks those checks, and does not publish the feature `strict`. Commands must then be _lenient_.

/** An encoded command is _rich_ if it contains a value that JSON lacks, such as a BigInt. */
const rich = encodeValue(1n, 'command')
const plain = '1'

/** Chooses the rules of a command. Members a and b have published these features, and c has never started. */
function rulesFor(command: string, features: { a: string[]; b: string[] }, { machineVersion = 0 } = {}) {
  const contacts = {
    a: writeContact({ disk: '5f', features: features.a }),
    b: writeContact({ disk: '5f', features: features.b }),
  }
  return commandRulesFor(command, simpleMembership(['a', 'b', 'c'], contacts), machineVersion)
}

const allCurrent = { a: ['strict'], b: ['strict'] }
const withEarlierRelease = { a: ['strict'], b: [] }

test('commands are strict, and may be rich, if no member is known to run an earlier release', () => {
  expect(rulesFor(plain, allCurrent).isStrict).toBe(true)
  expect(rulesFor(rich, allCurrent).isStrict).toBe(true)
})

test('while a member runs an earlier release, commands are lenient and must not be rich', () => {
  expect(rulesFor(plain, withEarlierRelease).isStrict).toBe(false)
  expect(() => rulesFor(rich, withEarlierRelease)).toThrow('which member b cannot read')
})

test('commands of machine version 1 need not allow for an earlier release, which can run only version 0', () => {
  expect(rulesFor(rich, withEarlierRelease, { machineVersion: 1 }).isStrict).toBe(true)
})

// A command that is marked with `isAmongDialects` is rejected if its result would depend on the member's library.
test('a command is marked while the members’ libraries behave differently', () => {
  // A member also publishes the version of a library such as SQLite. Its _dialect_, in parentheses, names its behavior.
  const a = ['strict', 'library:1 (x)']
  const newerWithSameDialect = ['strict', 'library:2 (x)']
  const newerWithOtherDialect = ['strict', 'library:2 (y)']

  expect(rulesFor(plain, { a, b: newerWithSameDialect }).isAmongDialects).toBe(false)
  expect(rulesFor(plain, { a, b: newerWithOtherDialect }).isAmongDialects).toBe(true)
})
