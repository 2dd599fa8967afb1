import { expect, test } from 'vitest'
import { simpleMembership } from '../../core/index.ts'
import { writeContact } from '../../member/index.ts'
import { hasDialects } from './libraries.ts'

// A member publishes the version of a library such as SQLite. Its _dialect_, in parentheses, names its behavior.
test.each([
  { libraryOfB: '2 (x)', expected: false },
  { libraryOfB: '2 (y)', expected: true },
])('members have dialects only if their libraries behave differently: $libraryOfB', ({ libraryOfB, expected }) => {
  const contactWith = (library: string): string => writeContact({ disk: '5f', features: [`library:${library}`] })

  // Member c has never started.
  const membership = simpleMembership(['a', 'b', 'c'], { a: contactWith('1 (x)'), b: contactWith(libraryOfB) })

  expect(hasDialects(membership)).toBe(expected)
})
