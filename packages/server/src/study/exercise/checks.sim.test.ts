import { existsSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { paxosVariants } from '../../../test/fixtures/exercises/paxos-variants.ts'
import { classicMistakes, raftVariants } from '../../../test/fixtures/exercises/raft-variants.ts'
import { firstFailure, solutionOf } from '../../../test/fixtures/exercises/variants.ts'
import { checkRun } from '../play/check-run.ts'
import { checksOf, type Check } from './checks.ts'
import type { Failure } from './exercise.ts'
import { paxos } from './paxos/stages.ts'
import { raft } from './raft/stages.ts'

// @module-tag slow
// Its quicker twin is command.system.test.ts.

// `synod exercise` lets a student implement Raft or Paxos in numbered stages, and checks the student's solution. Each
// stage has two kinds of checks: _scripts_, which play a fixed scenario, and _random runs_ in the simulator.
//
// These tests check the checks. They must pass every correct solution, demand nothing from a later stage, and explain
// each mistake. To get many solutions, the tests edit the source text of one correct solution for each protocol:
// `solutionOf(protocol, ...edits)` compiles that solution after applying edits of the form
// `{ 'old text': 'new text' }`. `firstFailure(checks, solution)` runs the checks in order, and returns undefined if all
// pass.

/** The text that the student is shown for a failure. */
function reportOf(failure: Failure | undefined): string {
  return [failure?.happened, failure?.advice, failure?.consequence].join('\n')
}

describe.each([
  {
    protocol: 'raft',
    checksWithRandomRuns: (runsPerStage: number) => checksOf(raft, runsPerStage),
    variants: raftVariants,
  },
  {
    protocol: 'paxos',
    checksWithRandomRuns: (runsPerStage: number) => checksOf(paxos, runsPerStage),
    variants: paxosVariants,
  },
])('$protocol', ({ protocol, checksWithRandomRuns, variants }) => {
  const scriptsOnly = (): Check[] => checksWithRandomRuns(0)

  /** All scripts, and one random run of this stage. That run also checks the rules of the earlier stages. */
  const scriptsAndRandomRunOf = (stageNumber: number): Check[] => {
    const scripts = scriptsOnly().filter(({ runs }) => runs.length > 0)
    const isScript = (check: Check): boolean => scripts.some(({ name }) => name === check.name)
    return checksWithRandomRuns(1).filter((check) => isScript(check) || check.stage.number === stageNumber)
  }

  test('every stage links to lessons that exist', () => {
    const lessons = scriptsOnly().flatMap(({ stage }) => stage.lessons)
    const folder = new URL('../../../../web/scenarios/', import.meta.url)
    const missingLessons = lessons.filter((lesson) => !existsSync(new URL(`${lesson}.json`, folder)))
    expect(missingLessons).toEqual([])
  })

  // A _style_ is a set of edits that writes the solution differently, but still correctly. The first has no edits.
  for (const [style, styleEdits] of Object.entries(variants.styles)) {
    test(`a solution passes the stages that it has finished, and fails the next: ${style}`, async () => {
      // `variants.undo` has one set of edits for each stage from the second on, which removes that stage's code.
      const stageCount = variants.undo.length + 1
      for (let finishedStages = 1; finishedStages < stageCount; finishedStages++) {
        const removeLaterStages = variants.undo.slice(finishedStages - 1)
        const unfinished = solutionOf(protocol, styleEdits, ...removeLaterStages)
        const failure = await firstFailure(scriptsAndRandomRunOf(finishedStages), unfinished)
        expect(failure?.check.stage.number, failure?.happened).toBe(finishedStages + 1)
      }

      const finished = solutionOf(protocol, styleEdits)
      expect(await firstFailure(scriptsAndRandomRunOf(stageCount), finished)).toBeUndefined()
    })
  }

  // A mistake has a description, such as "counts a duplicate vote".
  for (const [mistake, [expectedCheck, expectedReport, mistakeEdits]] of Object.entries(variants.mistakes)) {
    test(`the first failing script explains a solution that ${mistake}`, async () => {
      const failure = await firstFailure(scriptsOnly(), solutionOf(protocol, mistakeEdits))

      expect(failure?.check.name).toBe(expectedCheck)
      expect(reportOf(failure)).toMatch(expectedReport)
    })
  }
})

/** Selects the Raft exercise's check with this name. */
function raftCheck(checkName: string, { randomRuns = 0 } = {}): Check[] {
  return checksOf(raft, randomRuns).filter(({ name }) => name === checkName)
}

// Each of the well-known mistakes in Raft has a script, which must find the mistake however the solution is written.
for (const [mistake, [checkName, expectedReport, mistakeEdits]] of Object.entries(classicMistakes)) {
  test(`a script explains a Raft that ${mistake}`, async () => {
    const failure = await firstFailure(raftCheck(checkName), solutionOf('raft', mistakeEdits))

    expect(reportOf(failure)).toMatch(expectedReport)
  })

  test(`a Raft of any style fails if it ${mistake}`, async () => {
    // The advice quotes the broken rule, or refers to the rules for followers in Figure 2 of the Raft paper.
    const citesThePaper = /^The rule|Figure 2, Followers/
    for (const [style, styleEdits] of Object.entries(raftVariants.styles)) {
      const failure = await firstFailure(raftCheck(checkName), solutionOf('raft', styleEdits, mistakeEdits))
      expect(failure?.advice, style).toMatch(citesThePaper)
    }
  })
}

describe('random runs', () => {
  // The watchdog lets a loop run for three seconds. This one sleeps meanwhile, instead of using the CPU.
  const endlessLoop = 'for (;;) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10)'
  const bugs = [
    { title: 'a broken rule', code: 'state.commitIndex = state.log.length', expected: /are known to have/ },
    { title: 'a log that stops', code: 'return', expected: /After the faults ended.*no progress/ },
    { title: 'an exception', code: 'state.missing.field', expected: /receive threw TypeError/ },
    { title: 'an endless loop', code: endlessLoop, expected: /receive never returns/ },
  ]

  for (const { title, code, expected } of bugs) {
    test(`report ${title}, with a valid replay file`, async () => {
      // This text begins a line in the leader's handler for AppendEntries replies. The buggy code is inserted before
      // it, and runs once the log has a few entries.
      const anchor = 'const known'
      const solution = solutionOf('raft', { [anchor]: `if (state.log.length > 3) { ${code} }; ${anchor}` })

      const failure = await firstFailure(raftCheck('random-network', { randomRuns: 10 }), solution)

      expect(failure?.happened).toMatch(expected)
      // The failure shows the state of each node, and a cluster has at least three.
      expect(failure?.states.length).toBeGreaterThanOrEqual(3)
      // A replay file lets the student repeat the run. `checkRun` throws if the file's text is invalid.
      checkRun('replay.json', failure?.replay ?? '')
    })
  }

  test('point to the commit rule if the leader never commits past an entry of an earlier term', async () => {
    // A leader may commit up to `index` if the entry there is from its own term. The edit tests the first uncommitted
    // entry instead, so an entry from an earlier term blocks all further commits.
    const solution = solutionOf('raft', { 'if (this.termAt(index) ===': 'if (this.termAt(state.commitIndex + 1) ===' })

    const failure = await firstFailure(raftCheck('random-network', { randomRuns: 30 }), solution)

    expect(failure?.advice).toMatch(/has not committed.*earlier term/)
  })
})
