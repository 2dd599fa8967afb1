import fc from 'fast-check'
import { expect, test } from 'vitest'
import { diffLines, type Run } from './diff.ts'

// A diff is a list of runs. A run is a group of consecutive lines that are all the `same`, `removed` or `added`.

/** The lines of a diff, except those of the given kinds. */
function linesWithout(runs: readonly Run[], ...kinds: Run['kind'][]): string[] {
  return runs.filter(({ kind }) => !kinds.includes(kind)).flatMap(({ lines }) => lines)
}

/** The length of the longest common subsequence, by its definition. */
function commonLength(a: readonly string[], b: readonly string[]): number {
  if (a.length === 0 || b.length === 0) return 0
  return a[0] === b[0]
    ? 1 + commonLength(a.slice(1), b.slice(1))
    : Math.max(commonLength(a.slice(1), b), commonLength(a, b.slice(1)))
}

test('a diff contains both texts, and has the fewest changes', () => {
  // A text is a list of lines. With only three different lines, two texts usually share some.
  const text = fc.array(fc.constantFrom('a', 'b', 'c'), { maxLength: 8 })

  fc.assert(
    fc.property(text, text, (before, after) => {
      const runs = diffLines(before, after)

      expect(linesWithout(runs, 'added')).toEqual(before)
      expect(linesWithout(runs, 'removed')).toEqual(after)
      // A diff has the fewest changes if it keeps as many lines as possible.
      expect(linesWithout(runs, 'added', 'removed')).toHaveLength(commonLength(before, after))
    }),
    { numRuns: 500 },
  )
})

test('two long texts that share nothing are shown as replaced', () => {
  // 5,000 lines need more changes than the search tries, which is 1,000.
  const linesOf = (prefix: string): string[] => Array.from({ length: 5000 }, (_, i) => `${prefix}${i}`)

  const runs = diffLines(linesOf('a'), linesOf('b'))

  expect(runs.map(({ kind, lines }) => `${kind} ${lines.length}`)).toEqual(['removed 5000', 'added 5000'])
})
