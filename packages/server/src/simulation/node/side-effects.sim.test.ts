import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { simulateCluster } from '../simulate-cluster.ts'

// Files and child processes are not simulated, so a synchronous call really happens. `simulateCluster` normally runs
// its first seed twice, to check that it repeats. After such a call it must not, or the effect would happen twice.

const twoSeeds = { members: 0, seeds: 2, faults: [] } as const

/** A library such as graceful-fs saves these functions when it is loaded. Calls through them must be noticed too. */
const savedFs = { ...fs }

describe('a synchronous call that is not simulated', () => {
  let folder: string
  let warnings: unknown[]

  beforeEach(() => {
    folder = fs.mkdtempSync(join(tmpdir(), 'synod-side-effects-'))
    warnings = []
    vi.spyOn(process, 'emitWarning').mockImplementation((warning) => void warnings.push(warning))
  })

  afterEach(() => {
    vi.restoreAllMocks()
    fs.rmSync(folder, { recursive: true })
  })

  test.each<[string, (path: string) => unknown]>([
    ['writeFileSync', (path) => fs.writeFileSync(path, 'a')],
    ['mkdirSync', (path) => fs.mkdirSync(path)],
    ['openSync', (path) => fs.closeSync(fs.openSync(path, 'wx'))],
    ['a saved mkdirSync', (path) => savedFs.mkdirSync(path)],
    ['execFileSync', (path) => execFileSync('mkdir', [path])],
  ])('has its effect once for each seed of a scenario: %s', async (_, create) => {
    const seeds: number[] = []

    await simulateCluster(twoSeeds, async ({ seed }) => {
      seeds.push(seed)
      create(join(folder, `seed-${seed}`))
    })

    expect(fs.readdirSync(folder).toSorted()).toEqual(['seed-1', 'seed-2'])
    expect(seeds).toEqual([1, 2])
    expect(warnings).toEqual([])
  })

  test('causes one warning if a process makes it', async () => {
    const log = join(folder, 'log')

    await simulateCluster(twoSeeds, async (world) => world.process('worker', async () => fs.appendFileSync(log, 'a')))

    // The process has appended once for each seed.
    expect(fs.readFileSync(log, 'utf8')).toBe('aa')
    expect(warnings).toEqual([expect.stringContaining('process "worker" called fs.appendFileSync()')])
  })

  test("appears in a failure's timeline", async () => {
    const run = simulateCluster(twoSeeds, async () => {
      fs.writeFileSync(join(folder, 'report'), 'a')
      throw new Error('the end')
    })

    await expect(run).rejects.toThrow(/test +called fs\.writeFileSync\(\), which is not simulated/)
  })

  test('is not assumed for a read, or for a write to standard output', async () => {
    const seeds: number[] = []

    await simulateCluster(twoSeeds, async (world) => {
      seeds.push(world.seed)
      fs.closeSync(fs.openSync(import.meta.filename, 'r'))
      await world.process('worker', async () => fs.writeSync(1, 'ready\n'))
    })

    // Seed 1 was repeated, so nothing counted as a side effect.
    expect(seeds).toEqual([1, 1, 2])
    expect(warnings).toEqual([])
  })
})
