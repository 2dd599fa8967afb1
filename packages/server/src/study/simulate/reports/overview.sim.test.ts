import { describe, expect, test } from 'vitest'
import { models } from '../../explore/models.ts'
import { goalTexts } from '../../goal-text.ts'
import { checkMeanings } from './check-text.ts'
import { Coverage } from './coverage.ts'
import { faultTypes } from '../files/fault-shapes.ts'
import { introductions } from './introductions.ts'
import { checksText, faultsText, nextStepsText, runsText } from './overview.ts'
import { protocolNamed, protocols, type Protocol } from '../protocols.ts'
import { planOf } from '../files/scenario.ts'
import type { Result } from '../tasks.ts'

// Goal: the overview, which is the default report of `synod simulate`, fits on a screen for every protocol, and claims
// only what the runs have shown. Method: take the names of checks and goals from an empty run, and make up what has
// happened in it. In a run, `fired` counts the faults that took effect, `checks` says which checks could have failed,
// and `situations` are the coverage goals.

/** A run of one millisecond, without faults, requests or a liveness check (`patience`). */
function emptyRun(protocol: Protocol): Result {
  const plan = { ...planOf(protocol, 1, { duration: 1, without: 'all' }), operations: [], patience: 0 }
  return { ...protocol.run(plan), plan, trace: '', events: 0, timeline: [] }
}

function coverageOf(run: Result): Coverage {
  const stoppedClock = (): number => 0
  const coverage = new Coverage(stoppedClock)
  coverage.add(1, run)
  return coverage
}

function checksOf(run: Result): string[] {
  return [...(run.checks?.keys() ?? [])]
}

const runs = protocols.map((protocol) => ({ name: protocol.name, run: emptyRun(protocol) }))

describe.each(runs)('$name', ({ name, run }) => {
  test('has an introduction that names its own checks', () => {
    const mainChecks = introductions.get(name)?.mainChecks

    expect(mainChecks).toBeDefined()
    expect(checksOf(run)).toEqual(expect.arrayContaining([...(mainChecks ?? [])]))
  })

  test('has an overview of at most 24 lines and 100 columns, even after every kind of fault', () => {
    // The longest overview: Byzantine nodes (`liars`), many requests, every fault, and a check that was left untested.
    const coverage = coverageOf({
      ...run,
      plan: { ...run.plan, settings: { liars: ['a'] } },
      answers: { ok: 100_000, rejected: 0, unknown: 0, unsent: 0 },
      // Torn writes and clock skew are reported too, although a plan does not list them among its faults.
      fired: new Map([...faultTypes, 'tornWrite', 'skew'].map((type) => [type, 1])),
      checks: new Map([...checksOf(run).map((check) => [check, true] as const), ['an idle check', false]]),
    })
    const info = { protocol: name, first: 1, threads: 2, seconds: 10, interrupted: false }

    const parts = [runsText(coverage, info), faultsText(coverage), checksText(coverage, name)]
    // The command also prints an opening line and a verdict, which count toward the 24 lines.
    const lines = `opening line\n${parts.join('\n\n')}\n\nverdict\n${nextStepsText(coverage, name)}`.split('\n')

    expect(lines.length).toBeLessThanOrEqual(24)
    expect(lines.filter((line) => line.length > 100)).toEqual([])
  })
})

test('a fault that was only planned is not listed', () => {
  const run = emptyRun(protocolNamed('paxos'))
  const plan = { ...run.plan, faults: [{ type: 'wipe', at: 0, for: 1, node: 'a' } as const] }

  const text = faultsText(coverageOf({ ...run, plan, fired: new Map([['noDescriptors', 2]]) }))

  expect(text).toBe('Faults that happened:\n  Machines  too many open files')
})

test('a check that was never in force is not listed as passed', () => {
  const run = emptyRun(protocolNamed('paxos'))
  const checks = new Map(Object.entries({ agreement: true, progress: false }))

  const text = checksText(coverageOf({ ...run, checks, situations: ['x', 'y'], reached: ['x'] }), 'paxos')

  expect(text.split('\n')).toEqual([
    '1 check passed, including:',
    '  agreement: no two nodes decide differently',
    'These runs did not exercise 1 other check and 1 of 2 situations of interest. --verbose lists them.',
  ])
})

test('every check that the report has an explanation for exists in some protocol', () => {
  // Only a plan with restores or contests declares their checks.
  const raft = protocolNamed('raft')
  const plan = { ...emptyRun(raft).plan, restores: [] }
  const ofRestores = raft.run(plan).checks?.keys() ?? []
  const ofContests = protocols.flatMap(({ contestChecks }) => contestChecks)

  const known = new Set([...runs.flatMap(({ run }) => checksOf(run)), ...ofRestores, ...ofContests])

  expect([...checkMeanings.keys()].filter((name) => !known.has(name))).toEqual([])
})

test('every coverage goal that the report has a text for exists in some protocol or model', () => {
  // Only a run with an admin operation (an errand) has the goals for membership changes.
  const raft = protocolNamed('raft')
  const errands = [{ at: 0, nodes: ['a'], type: 'transfer', newcomers: [], operation: { type: 'transfer', of: [] } }]
  const administered = raft.run({ ...emptyRun(raft).plan, errands })

  const known = new Set([...administered.situations, ...runs.flatMap(({ run }) => run.situations)])
  // The model checker's report uses the same texts, for the properties of each model's state space.
  for (const { parameters, space } of models) {
    const defaults = Object.fromEntries(parameters.map(({ name, fallback }) => [name, fallback]))
    for (const { name } of space(defaults).properties) known.add(name)
  }

  expect([...goalTexts.keys()].filter((name) => !known.has(name))).toEqual([])
})
