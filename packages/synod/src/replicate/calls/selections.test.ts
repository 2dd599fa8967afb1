import { expect, test } from 'vitest'
import { collections, MachineCode, table } from '../../machine/index.ts'
import { silent } from '../options.ts'
import { Selections } from './selections.ts'

// Checks what happens if the function that is passed to `read` is async or slow.
// `selections.run(read, version, signal)` runs that function for one version of the machine.
//
// Tables change in place, so an async read of them is unsafe. A machine with only an `apply` function gets a warning
// instead of an error, because existing programs may read this way.

const schema = { rows: table<string, number>() }
const immutable = { initial: () => 0, apply: () => 0 }

function selectionsOf(machine: ConstructorParameters<typeof MachineCode>[0]) {
  const host = { time: 0, now: () => host.time }
  const warnings: string[] = []
  const log = { ...silent, warn: (message: string) => void warnings.push(message) }
  return { selections: new Selections({ code: new MachineCode(machine), host, log }), host, warnings }
}

test('an async read of live tables is refused if the machine declares commands', () => {
  const { selections } = selectionsOf(collections(schema, { commands: {} }))
  // Its own rejection must not go unhandled.
  const failingRead = async (): Promise<unknown> => JSON.parse('')

  expect(() => selections.run(failingRead, 1, undefined)).toThrow('must not be async')
})

test('an async read of live tables is logged once if the machine has an apply', async () => {
  const { selections, warnings } = selectionsOf(collections(schema, () => 0))

  for (const result of [1, 2]) expect(await selections.run(async () => result, 1, undefined)).toBe(result)

  expect(warnings).toEqual([expect.stringContaining('must not be async')])
})

test('the signal ends the wait for an async read of an immutable state', async () => {
  const { selections, warnings } = selectionsOf(immutable)
  const controller = new AbortController()
  const read = selections.run(async () => new Promise(() => undefined), 0, controller.signal)

  controller.abort()

  await expect(read).rejects.toMatchObject({ name: 'Rejected', detail: { code: 'aborted' } })
  expect(warnings).toEqual([])
})

test('a read that blocks the member is logged', () => {
  const { selections, host, warnings } = selectionsOf(immutable)

  // Only the second read reaches the limit of one second.
  for (const duration of [999, 1000]) selections.run(() => (host.time += duration), 0, undefined)

  expect(warnings).toEqual([expect.stringContaining('a read has blocked this member')])
})
