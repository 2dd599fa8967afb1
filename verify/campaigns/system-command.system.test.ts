import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { SimulateOptions } from '../../packages/server/src/study/simulate/settings.ts'
import { simulateSystem } from './system-command.ts'
import type { System } from './systems.ts'

/** The program of a worker thread that never finishes a run. */
const program = new URL('data:text/javascript,setInterval(() => {}, 1000)')

/** Starts a campaign, and presses Ctrl-C at once, or after `whenBegun`. Returns the exit code and the standard output. */
async function interrupt(
  system: System,
  options: SimulateOptions,
  whenBegun?: () => Promise<unknown>,
): Promise<{ code: number; stdout: string }> {
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
  onTestFinished(() => write.mockRestore())
  const seedRange = { first: 1, seeds: 1, hours: undefined }

  const running = simulateSystem(system, options, seedRange, { jobs: 1, program, hangsAfter: 60_000 })
  await whenBegun?.()
  // A real signal would stop the test runner too, so only the campaign's own listener is called.
  process.listeners('SIGINT').at(-1)?.('SIGINT')
  const code = await running

  return { code, stdout: write.mock.calls.map(([text]) => String(text)).join('') }
}

test.each(['server', 'replicate'] as const)(
  'a campaign of %s that has finished no run gives no verdict',
  async (system) => {
    expect(await interrupt(system, {})).toEqual({
      code: 130,
      stdout: `Interrupted.\nNo run of ${system} has finished, so nothing was checked.\n`,
    })
  },
)

test('the JSON report says that a campaign was interrupted', async () => {
  const { stdout } = await interrupt('server', { json: true })

  expect(JSON.parse(stdout)).toMatchObject({ interrupted: true, seeds: 0 })
})

test('an interrupted campaign of pages removes its temporary files', async () => {
  const temporary = mkdtempSync(join(tmpdir(), 'synod-test-'))
  vi.stubEnv('TMPDIR', temporary)
  onTestFinished(() => {
    vi.unstubAllEnvs()
    rmSync(temporary, { recursive: true })
  })
  const hasFiles = (): boolean => readdirSync(temporary).length > 0

  const { code } = await interrupt('pages', {}, async () => vi.waitUntil(hasFiles, { timeout: 60_000 }))

  expect([code, hasFiles()]).toEqual([130, false])
})

test('a campaign of pages says which Node.js it needs', async () => {
  const load = vi.spyOn(process, 'getBuiltinModule').mockReturnValue(undefined)
  onTestFinished(() => load.mockRestore())
  const seedRange = { first: 1, seeds: 1, hours: undefined }

  const running = simulateSystem('pages', {}, seedRange, { jobs: 1, program, hangsAfter: 60_000 })

  await expect(running).rejects.toThrow('pages needs Node.js 24.12 or later with node:sqlite')
})
