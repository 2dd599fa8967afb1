import { existsSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { paxosVariants } from '../../../test/fixtures/exercises/paxos-variants.ts'
import { classicMistakes, raftVariants } from '../../../test/fixtures/exercises/raft-variants.ts'
import { firstFailure, solutionOf, type Variants } from '../../../test/fixtures/exercises/variants.ts'
import { checkRun } from '../play/check-run.ts'
import { checksOf, type Check } from './checks.ts'
import type { Failure } from './exercise.ts'
import { paxos } from './paxos/stages.ts'
import { raft } from './raft/stages.ts'

// Goal: the checks of `synod exercise` pass every correct solution, demand nothing of a later stage, and explain each
// mistake. Method: edit the text of one correct solution into other styles, unfinished solutions and wrong ones.
//
// `solutionOf(name, ...edits)` applies edits, each of which maps old text to new. `checks(n)` lists all checks with n
// random runs in each stage, so `checks(0)` runs only the scripts. A mistake is a tuple: the check that must find it, a
// pattern for its report, and its edits.

function reportOf(failure: Failure | undefined): string {
  return [failure?.happened, failure?.advice, failure?.consequence].join('\n')
}

/** Plants a mistake in a solution, and checks which check fails first, and what it reports. */
async function expectFound(name: string, checks: Check[], [check, report, edits]: Variants['mistakes'][string]) {
  const failure = await firstFailure(checks, solutionOf(name, edits))
  expect(failure?.check.name).toBe(check)
  expect(reportOf(failure)).toMatch(report)
}

describe.each([
  { name: 'raft', checks: (seeds: number) => checksOf(raft, seeds), ...raftVariants },
  { name: 'paxos', checks: (seeds: number) => checksOf(paxos, seeds), ...paxosVariants },
])('$name', ({ name, checks, styles, undo, mistakes }) => {
  test('a correct solution passes the scripts, and a random run of the last stage', async () => {
    expect(await firstFailure([...checks(0), ...checks(1).slice(-1)], solutionOf(name))).toBeUndefined()
  })

  test('every stage links to lessons that exist', () => {
    const lessons = checks(0).flatMap(({ stage }) => stage.lessons)
    const folder = new URL('../../../../web/scenarios/', import.meta.url)
    expect(lessons.filter((lesson) => !existsSync(new URL(`${lesson}.json`, folder)))).toEqual([])
  })

  for (const [style, edits] of Object.entries(styles)) {
    test(`a solution passes exactly the stages that it has done: ${style}`, async () => {
      // `undo` removes the work of the stages after `done`, so the next stage must be the first that fails.
      for (let done = 1; done <= undo.length; done++) {
        const failure = await firstFailure(checks(2), solutionOf(name, edits, ...undo.slice(done - 1)))
        expect(failure?.check.stage.number, failure?.happened).toBe(done + 1)
      }

      expect(await firstFailure(checks(5), solutionOf(name, edits))).toBeUndefined()
    })
  }

  for (const [title, mistake] of Object.entries(mistakes))
    test(`the first failing script explains a solution that ${title}`, () => expectFound(name, checks(0), mistake))
})

/** Selects one check of the Raft exercise. */
function only(check: string, seeds = 0): Check[] {
  return checksOf(raft, seeds).filter(({ name }) => name === check)
}

test.each(Object.entries(classicMistakes))('a script explains a Raft that %s', async (_, [check, report, edits]) => {
  const failure = await firstFailure(only(check), solutionOf('raft', edits))

  expect(reportOf(failure)).toMatch(report)
})

for (const [title, [check, , edits]] of Object.entries(classicMistakes)) {
  test(`a Raft of any style fails if it ${title}`, async () => {
    for (const [style, base] of Object.entries(raftVariants.styles)) {
      const failure = await firstFailure(only(check), solutionOf('raft', base, edits))
      expect(failure?.advice, style).toMatch(/^The rule|Figure 2, Followers/)
    }
  })
}

describe('random runs', () => {
  for (const [title, code, report] of [
    ['a broken rule', 'state.commitIndex = state.log.length', /are known to have/],
    ['a log that stops', 'return', /After the faults ended.*no progress/],
    ['an exception', 'state.missing.field', /receive threw TypeError/],
    ['an endless loop', 'for (;;);', /receive never returns/],
  ] as const) {
    test(`report ${title}, with a valid replay file`, async () => {
      // The code goes into the leader's handling of replies, and runs once the log has a few entries.
      const solution = solutionOf('raft', { 'const known': `if (state.log.length > 3) { ${code} }; const known` })

      const failure = await firstFailure(only('random-network', 10), solution)

      expect(failure?.happened).toMatch(report)
      expect(failure?.states.length).toBeGreaterThanOrEqual(3)
      // This throws if the replay file is invalid.
      checkRun('replay.json', failure?.replay ?? '')
    })
  }

  test('blame committing if the leader stops at an entry of an earlier term', async () => {
    const solution = solutionOf('raft', { 'if (this.termAt(index) ===': 'if (this.termAt(state.commitIndex + 1) ===' })

    const failure = await firstFailure(only('random-network', 30), solution)

    expect(failure?.advice).toMatch(/has not committed.*earlier term/)
  })
})
