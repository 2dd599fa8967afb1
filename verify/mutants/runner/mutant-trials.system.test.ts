import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { tryAll } from './mutant-trials.ts'
import { mutant } from './sample-mutant.ts'

// @module-tag slow
// Its quicker twin is mutants.system.test.ts.

// A trial runs a test with one planted bug, a mutant. Its verdict is "caught" only if the test fails because of that
// mutant. Method: try mutants of a one-line module.

describe('a trial', () => {
  let folder = ''
  beforeAll(() => (folder = mkdtempSync(join(tmpdir(), 'synod-mutants-'))))
  afterAll(() => rmSync(folder, { recursive: true }))

  /**
   * Tries one mutant for each of `bodies`, in order, and returns each verdict as text. A body replaces `return 1` in
   * `source`. The only test, "is one", checks that `one()` returns `expected` within `timeout` milliseconds.
   */
  async function outcomes(
    bodies: readonly string[],
    { cpuSeconds = 60, expected = 1, timeout = 60_000, source = 'export function one() { return 1 }' } = {},
  ): Promise<string[]> {
    const trialFolder = mkdtempSync(join(folder, 'trial-'))
    const module = join(trialFolder, 'one.mjs')
    const testFile = join(trialFolder, 'one.test.mjs')
    writeFileSync(module, source)
    writeFileSync(
      testFile,
      `import { expect, test } from '${import.meta.resolve('vitest')}'
       import { one } from './one.mjs'
       test('is one', async () => expect(await one()).toBe(${expected}), ${timeout})`,
    )

    const tried = bodies.map((body) => ({ ...mutant('wrong', module, testFile), old: 'return 1', new: body }))
    const verdicts = await tryAll(tried, { jobs: 1, cpuSeconds })
    return [...verdicts.values()].map(
      (verdict) => `${verdict.outcome}: ${'by' in verdict ? verdict.by.title : verdict.why}`,
    )
  }

  test('is independent of earlier trials, even if one crashed the process', async () => {
    const trials = [
      { body: 'return 2', verdict: 'caught: is one' },
      { body: 'return 2 - 1', verdict: 'survived: the tests pass' },
      {
        body: 'return renamed',
        verdict: expect.stringMatching('error: the mutant uses a name that the source no longer has'),
      },
      { body: 'return {{', verdict: expect.stringMatching('error: outside a test') },
      {
        body: "process.kill(process.pid, 'SIGKILL')",
        verdict: expect.stringMatching('error: the process exited with SIGKILL'),
      },
      { body: 'return 3', verdict: 'caught: is one' },
    ]

    const verdicts = await outcomes(trials.map(({ body }) => body))

    expect(verdicts).toEqual(trials.map(({ verdict }) => verdict))
  })

  test('is not a catch if the test fails because of an earlier mutant', async () => {
    // The first mutant leaves its wrong result in the cache. The second is harmless.
    const source = 'let cached; function compute() { return 1 }; export const one = () => (cached ??= compute())'

    expect(await outcomes(['return 2', 'return 2 - 1'], { source })).toEqual([
      'caught: is one',
      'survived: the tests pass',
    ])
  })

  test('also mutates the calls that a module makes while it is imported', async () => {
    // If both calls of `unit` are mutated, the test sees 2 / 2 and passes, or 0 / 0 and fails.
    const source = 'function unit() { return 1 }; const first = unit(); export const one = () => unit() / first'

    expect(await outcomes(['return 2', 'return 0'], { source })).toEqual(['survived: the tests pass', 'caught: is one'])
  })

  test('shares its thread with the other trials', async () => {
    // The second mutant is caught only if it sees the global that the first has left.
    expect(await outcomes(['return (globalThis.left = 2)', 'return globalThis.left ?? 1'])).toEqual([
      'caught: is one',
      'caught: is one',
    ])
  })

  test('is not a catch if the test hangs or loops', async () => {
    expect(await outcomes(['return new Promise(() => {})', 'for (;;);'], { cpuSeconds: 2, timeout: 10 })).toEqual([
      'timeout: "is one" reached its time limit',
      'timeout: over 2 s of CPU time',
    ])
  })

  test('is not a catch if the test also fails without the mutant', async () => {
    expect(await outcomes(['return 2'], { expected: 3 })).toEqual([
      expect.stringMatching('error: "is one" also fails without the mutant: expected 1 to be 3'),
    ])
  })
})
