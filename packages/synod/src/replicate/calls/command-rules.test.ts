import { expect, test } from 'vitest'
import { simpleMembership, type Membership } from '../../core/index.ts'
import { encodeValue } from '../../machine/index.ts'
import { writeContact } from '../../member/index.ts'
import { commandRulesFor } from './command-rules.ts'

// Checks how the rules of a command depend on the features that the members have published.

/** A command is rich if it contains a value that JSON lacks, such as a BigInt. */
const rich = encodeValue(1n, 'command')

/** Members a and b have published these features, and c has never started. */
function membersWith(a: string[], b: string[]): Membership {
  const contacts = { a: writeContact({ disk: '5f', features: a }), b: writeContact({ disk: '5f', features: b }) }
  return simpleMembership(['a', 'b', 'c'], contacts)
}

test('commands are strict, and may be rich, if no member is known to run an earlier release', () => {
  const membership = membersWith(['strict'], ['strict'])

  expect(commandRulesFor('1', membership, 0).isStrict).toBe(true)
  expect(commandRulesFor(rich, membership, 0).isStrict).toBe(true)
})

test('while a member runs an earlier release, commands of version 0 are lenient and must not be rich', () => {
  const membership = membersWith(['strict'], [])

  expect(commandRulesFor('1', membership, 0).isStrict).toBe(false)
  expect(() => commandRulesFor(rich, membership, 0)).toThrow('which member b cannot read')
  expect(commandRulesFor(rich, membership, 1).isStrict).toBe(true)
})

test('a command is marked while the members’ libraries behave differently', () => {
  const isMarkedBeside = (library: string): boolean => {
    const membership = membersWith(['strict', 'library:1 (x)'], ['strict', `library:${library}`])
    return commandRulesFor('1', membership, 0).isAmongDialects
  }

  // The part in parentheses names a library's behavior.
  expect(isMarkedBeside('2 (x)')).toBe(false)
  expect(isMarkedBeside('2 (y)')).toBe(true)
})
