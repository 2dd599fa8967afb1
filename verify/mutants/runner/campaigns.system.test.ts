import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { endJobsAtSignals, runInProcess, Searcher, type RunJob, type Search } from './campaign-search.ts'
import { selectSearches, warningForCheck } from './campaign-selection.ts'

// @module-tag slow
// Its quicker twin is campaign-share.test.ts.

// Goal: a bug counts as found only if a campaign fails because of it. A campaign is a series of simulations with
// consecutive seeds, and a search runs one with a planted bug until a seed fails or the CPU time is used up.

/** Any source file that every campaign loads. */
const module = 'packages/synod/src/core/quorum.ts'
const [firstLine = '', secondLine = ''] = readFileSync(module, 'utf8').split('\n')
/** The fake campaigns only check whether there is a mutation, so its text does not matter. */
const search: Search = { name: 'bug', campaign: 'raft', mutations: [{ module, old: 'a', new: 'b' }] }

/** A fake campaign in which each seed takes one second, and the given seeds violate the check `agreement`. */
function campaignWith(failing: { withBug: readonly number[]; withoutBug: readonly number[] }): RunJob {
  return async ({ mutations, firstSeed, lastSeed = Infinity }, cpuSeconds) => {
    const seeds = mutations.length > 0 ? failing.withBug : failing.withoutBug
    const results = []
    for (let seed = firstSeed; seed <= lastSeed && results.length < cpuSeconds; seed++) {
      const isFind = seeds.includes(seed)
      const violation = isFind ? { check: 'agreement', message: '' } : undefined
      results.push({ seed, violation, isFind, cpuSeconds: seed - firstSeed + 1 })
      if (isFind) break
    }
    return results
  }
}

/** Without `run`, the searcher runs real campaigns. */
function searcherWith({
  firstSeed,
  budgetSeconds,
  run,
}: {
  firstSeed: number
  budgetSeconds: number
  run?: RunJob
}): Searcher {
  return new Searcher(firstSeed, budgetSeconds, run)
}

test('a signal ends the processes of the jobs, and then the runner', async () => {
  // A real signal would hit the test runner.
  const listen = vi.spyOn(process, 'once').mockReturnValue(process)
  const kill = vi.spyOn(process, 'kill').mockReturnValue(true)
  onTestFinished(() => {
    listen.mockRestore()
    kill.mockRestore()
  })
  endJobsAtSignals()
  const cpuSeconds = 1
  const job = runInProcess({ campaign: 'raft', mutations: [], firstSeed: 1 }, cpuSeconds)

  for (const [signal, listener] of listen.mock.calls) if (signal === 'SIGTERM') listener()

  await expect(job).rejects.toThrow('ended with SIGKILL')
  expect(kill).toHaveBeenCalledWith(process.pid, 'SIGTERM')
})

describe('a search in a fake campaign', () => {
  test('stops at the first seed that fails', async () => {
    const run = campaignWith({ withBug: [13, 14], withoutBug: [] })
    const searcher = searcherWith({ firstSeed: 11, budgetSeconds: 5, run })

    const result = await searcher.search(search)

    expect(result).toEqual({ outcome: 'found', seed: 13, runs: 3, cpuSeconds: 3, detail: 'agreement' })
  })

  test('reports a seed that also fails without the bug, and continues with the remaining time', async () => {
    // Seed 2 says nothing about the bug. The seeds up to the real find, 1 to 6, take six seconds.
    const run = campaignWith({ withBug: [2, 6], withoutBug: [2] })
    const short = searcherWith({ firstSeed: 1, budgetSeconds: 5, run })
    const long = searcherWith({ firstSeed: 1, budgetSeconds: 6, run })

    expect(await short.search(search)).toMatchObject({ outcome: 'missed', runs: 5 })
    expect(await long.search(search)).toMatchObject({ outcome: 'found', seed: 6 })
    expect(long.failingSeeds).toEqual(['npx synod simulate raft --seed 2: agreement'])
  })
})

describe('a search in a real campaign', () => {
  test('does not count a module that cannot be loaded', async () => {
    const broken = { ...search, mutations: [{ module, old: firstLine, new: '{{' }] }

    const result = await searcherWith({ firstSeed: 1, budgetSeconds: 60 }).search(broken)

    expect(result).toMatchObject({ outcome: 'error', detail: expect.stringContaining('SyntaxError') })
  })

  test('does not count a failure because the mutant uses an undefined name', async () => {
    // This mutant refers to `renamed`, which does not exist, as if the source had changed since the mutant was written.
    // The simulator reports the ReferenceError as a violation, which must not count as finding the bug.
    const old = 'this.faultInjector.schedule(fault)'
    const mutations = [
      { module: 'packages/synod/src/simulator/run.ts', old, new: 'this.reportingExceptions(() => renamed)' },
    ]

    const cpuSeconds = 60

    const results = await runInProcess({ campaign: 'raft', mutations, firstSeed: 1, lastSeed: 1 }, cpuSeconds)

    expect(results).toMatchObject([{ isFind: false, violation: { message: 'renamed is not defined' } }])
  })

  test('ends a mutant that loops', async () => {
    const looping = { ...search, mutations: [{ module, old: firstLine, new: `for (;;);\n${firstLine}` }] }

    const result = await searcherWith({ firstSeed: 1, budgetSeconds: 2 }).search(looping)

    expect(result).toMatchObject({ outcome: 'missed', runs: 0, detail: expect.stringContaining('did not end') })
  })
})

test('the command refuses a seed that `synod simulate` could not repeat', () => {
  // The unknown name ensures that no search starts, even if the seed is accepted.
  const command = ['verify/mutants/runner/campaigns.ts', '--seed', `${2 ** 31}`, 'no-such-mutant']

  const { status, stderr } = spawnSync(process.execPath, command, { encoding: 'utf8' })

  expect(stderr).toContain('--seed must be at most 2147483647')
  expect(status).toBe(2)
})

// `selectSearches` turns the command's arguments into searches: here a patch, or a file of mutants. Its options are the
// flags --campaign and --check, which are empty if they were not given.
describe('the selection', () => {
  const folder = mkdtempSync(join(tmpdir(), 'synod-campaigns-'))
  afterAll(() => rmSync(folder, { recursive: true }))

  function fileWith(name: string, lines: readonly string[]): string {
    const path = join(folder, name)
    writeFileSync(path, `${lines.join('\n')}\n`)
    return path
  }

  test('reads a patch without changing the source, and needs --campaign for it', () => {
    const source = readFileSync(module, 'utf8')
    const hunk = ['@@ -1,2 +1,3 @@', ` ${firstLine}`, '+// planted', ` ${secondLine}`]
    const patch = fileWith('bug.patch', [`--- a/${module}`, `+++ b/${module}`, ...hunk])

    const searches = selectSearches([patch], { campaign: 'pbft', check: '' })

    // A patch becomes one mutation that replaces the whole file.
    const mutation = { module, old: source, new: source.replace('\n', '\n// planted\n') }
    expect(searches).toEqual([{ name: 'bug', campaign: 'pbft', mutations: [mutation] }])
    expect(readFileSync(module, 'utf8')).toBe(source)
    expect(() => selectSearches([patch], { campaign: '', check: '' })).toThrow('add --campaign')
  })

  test('explains a patch that is missing, or whose edit is still in the source', () => {
    const hunk = ['@@ -1,2 +1,2 @@', '-// before the edit', `+${firstLine}`, ` ${secondLine}`]
    const applied = fileWith('applied.patch', [`--- a/${module}`, `+++ b/${module}`, ...hunk])
    const missing = join(folder, 'missing.patch')
    const wanted = { campaign: 'raft', check: '' }

    expect(() => selectSearches([applied], wanted)).toThrow(`Undo it first: git apply --reverse ${applied}`)
    expect(() => selectSearches([missing], wanted)).toThrow(`the patch ${missing} does not exist`)
  })

  test('warns about a check that no mutant names', () => {
    expect(warningForCheck('linearisability')).toContain('No mutant names the check "linearisability"')
    expect(warningForCheck('linearizability')).toBe(undefined)
    expect(warningForCheck('')).toBe(undefined)
  })

  test('refuses a patch that changes only the mode of a file', () => {
    const patch = fileWith('mode.patch', [`diff --git a/${module} b/${module}`, 'old mode 100644', 'new mode 100755'])

    expect(() => selectSearches([patch], { campaign: 'raft', check: '' })).toThrow('changes no text')
  })

  test('refuses a patch that deletes a file', () => {
    const lines = readFileSync(module, 'utf8').trimEnd().split('\n')
    const hunk = [`@@ -1,${lines.length} +0,0 @@`, ...lines.map((line) => `-${line}`)]
    const patch = fileWith('delete.patch', [`--- a/${module}`, '+++ /dev/null', ...hunk])

    expect(() => selectSearches([patch], { campaign: 'raft', check: '' })).toThrow(`deletes ${module}`)
  })

  test('makes one search for each campaign line in an extra file', () => {
    const file = fileWith('extra.txt', [
      '## bug',
      'it is wrong',
      `module: ${module}`,
      'campaign: raft',
      // The name of a check may contain a comma.
      'campaign: server, check: a, and b',
      '--- old',
      firstLine,
      secondLine,
      '--- new',
    ])

    const searches = selectSearches([file], { campaign: '', check: '' })

    expect(searches).toMatchObject([
      { campaign: 'raft', check: undefined },
      { campaign: 'server', check: 'a, and b' },
    ])
  })
})
