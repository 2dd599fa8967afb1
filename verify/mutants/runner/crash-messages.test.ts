import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { isCrash } from './crash-messages.ts'

// Goal: a run that ends with one of JavaScript's own errors is not taken for a bug that a check has found.

function messageOf(program: string): string {
  return runInNewContext(`try { ${program} } catch (error) { error.message }`) as string
}

test.each([
  'renamed',
  'undefined.term',
  'new (() => {})',
  'Object.keys(undefined)',
  '"a" in undefined',
  'const term = 1; term = 2',
  'Array(-1)',
  'const again = () => again(); again()',
])('the error of `%s` is a crash', (program) => {
  expect(isCrash(messageOf(program))).toBe(true)
})

test.each(['gap in the log: entry 7', 'a and b disagree: only a threw "Maximum call stack size exceeded"'])(
  'the violation `%s` is not a crash',
  (message) => {
    expect(isCrash(message)).toBe(false)
  },
)
