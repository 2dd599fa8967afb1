import { expect, onTestFinished, test, vi } from 'vitest'
import type { SimulateOptions } from './settings.ts'
import { simulateSystem } from './system-command.ts'
import type { System } from './systems.ts'

/** The program of a worker thread that never finishes a run. */
const program = new URL('data:text/javascript,setInterval(() => {}, 1000)')

/** Starts a campaign, and presses Ctrl-C at once. Returns the exit code and the standard output. */
async function interrupt(system: System, options: SimulateOptions): Promise<{ code: number; stdout: string }> {
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
  onTestFinished(() => write.mockRestore())
  const seedRange = { first: 1, seeds: 1, hours: undefined }

  const running = simulateSystem(system, options, seedRange, { jobs: 1, program, hangsAfter: 60_000 })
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
