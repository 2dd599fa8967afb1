import { spawnSync } from 'node:child_process'
import { describe, expect, test } from 'vitest'
import { readExploredMutants } from './explored-mutants.ts'
import { readEntries, readMutants } from './mutant.ts'

// @module-tag slow
// Its quicker twin is mutants.system.test.ts.

// A mutant is a deliberate bug in one source file (its `module`), with the `test` that must catch it.
//
// Goal: explorer.json says for every mutant of an engine whether the model checker finds it too. Method: compare that
// file with the mutants, and repeat the shortest searches.

// `caught` has the mutants that the model checker finds, and `outside` the others, grouped by the reason.
const { caught, outside } = readExploredMutants()
const listed = [...Object.keys(caught), ...Object.values(outside).flat()]

describe('explorer.json', () => {
  test('lists every mutant whose module or test belongs to Raft or Multi-Paxos', () => {
    const engineFolder = /protocols\/(raft|multi-paxos)\//
    const ofEngines = readMutants().filter(
      (mutant) => engineFolder.test(mutant.module) || engineFolder.test(mutant.test),
    )

    expect(ofEngines.map(({ name }) => name).filter((name) => !listed.includes(name))).toEqual([])
  })

  test('lists only mutants that exist', () => {
    const known = new Set(readEntries().map(({ name }) => name))

    expect(listed.filter((name) => !known.has(name))).toEqual([])
  })

  test('lists no mutant twice', () => {
    expect(listed.filter((name, i) => listed.indexOf(name) !== i)).toEqual([])
  })
})

test('mutants that need few states are found by the shortest path', () => {
  // The script repeats the searches that needed at most 300 states. It marks each failure with ✗, and prints a total.
  const script = ['-C', '@synod/source', 'verify/mutants/runner/mutant-explore.ts', '--at-most', '300']
  const { status, stdout } = spawnSync(process.execPath, script, { encoding: 'utf8' })

  expect(stdout).not.toContain('✗')
  expect(stdout).toMatch(/^(\d+) of \1 are found$/m)
  expect(status).toBe(0)
})
