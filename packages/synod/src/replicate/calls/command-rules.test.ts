import { expect, test } from 'vitest'
import { simpleMembership, type Membership } from '../../core/index.ts'
import { encodeValue } from '../../machine/index.ts'
import { writeContact } from '../../member/index.ts'
import { commandRulesFor } from './command-rules.ts'

// A command carries the rules by which all members apply it. `commandRulesFor(encodedCommand, membership,
// machineVersion)` chooses them from the features that the members have published.
//
// Normally a command is _strict_, which means that it is applied with the checks of the current release. A member of an
// earlier release lacks those checks, and does not publish the feature `strict`. Commands must then be _lenient_.

/** An encoded command is _rich_ if it contains a value that JSON lacks, such as a BigInt. */
const rich = encodeValue(1n, 'command')
const plain = '1'

/** Members a and b have started on some disk, and have published these features. Member c has never started. */
function membersWith(a: string[], b: string[]): Membership {
  const contacts = { a: writeContact({ disk: '5f', features: a }), b: writeContact({ disk: '5f', features: b }) }
  return simpleMembership(['a', 'b', 'c'], contacts)
}

test('commands are strict, and may be rich, if no member is known to run an earlier release', () => {
  const membership = membersWith(['strict'], ['strict'])

  expect(commandRulesFor(plain, membership, 0).isStrict).toBe(true)
  expect(commandRulesFor(rich, membership, 0).isStrict).toBe(true)
})

test('while a member runs an earlier release, commands of version 0 are lenient and must not be rich', () => {
  const membership = membersWith(['strict'], [])

  expect(commandRulesFor(plain, membership, 0).isStrict).toBe(false)
  expect(() => commandRulesFor(rich, membership, 0)).toThrow('which member b cannot read')

  // An earlier release can run only version 0 of the machine, so commands of version 1 need not allow for it.
  expect(commandRulesFor(rich, membership, 1).isStrict).toBe(true)
})

test('a command is marked while the members’ libraries behave differently', () => {
  // A member also publishes the version of a library such as SQLite, with a name for its behavior in parentheses.
  // Different behaviors are called dialects. Member a has version 1 with the behavior x, and b has `library`.
  const isMarkedBeside = (library: string): boolean => {
    const membership = membersWith(['strict', 'library:1 (x)'], ['strict', `library:${library}`])
    return commandRulesFor(plain, membership, 0).isAmongDialects
  }

  expect(isMarkedBeside('2 (x)')).toBe(false)
  expect(isMarkedBeside('2 (y)')).toBe(true)
})
