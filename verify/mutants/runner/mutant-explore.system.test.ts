import { spawnSync } from 'node:child_process'
import { describe, expect, test } from 'vitest'
import { readExploredMutants } from './explored-mutants.ts'
import { readEntries, readMutants } from './mutant.ts'

// Goal: explorer.json says for every engine mutant whether the model checker finds it. Method: compare the file with the
// mutants, and repeat the shortest searches.

const { caught, outside } = readExploredMutants()

describe('every mutant of a log engine', () => {
  const ofEngines = readMutants().filter(({ module, test: by }) =>
    /protocols\/(raft|multi-paxos)\//.test(`${module} ${by}`),
  )

  test('is found by the model checker, or listed as out of its scope', () => {
    const named = new Set([...Object.keys(caught), ...Object.values(outside).flat()])

    expect(ofEngines.filter(({ name }) => !named.has(name)).map(({ name }) => name)).toEqual([])
  })

  test('in explorer.json exists, and is listed once', () => {
    const known = new Set(readEntries().map(({ name }) => name))
    const names = [...Object.keys(caught), ...Object.values(outside).flat()]

    expect(names.filter((name, i) => !known.has(name) || names.indexOf(name) !== i)).toEqual([])
  })
})

test('mutants that need few states are found by the shortest path', () => {
  const script = ['-C', '@synod/source', 'verify/mutants/runner/mutant-explore.ts', '--at-most', '300']
  const { status, stdout } = spawnSync(process.execPath, script, { encoding: 'utf8' })

  expect(stdout).not.toContain('✗')
  expect(stdout).toMatch(/^(\d+) of \1 are found$/m)
  expect(status).toBe(0)
})
