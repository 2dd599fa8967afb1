import { expect, test } from 'vitest'
import { collections, MachineCode, table } from '../../machine/index.ts'
import { silent } from '../options.ts'
import { Selections } from './selections.ts'

// Checks what happens if the function that is passed to `read` is async or slow.
//
// Tables change in place, so an async read of them is unsafe. A machine with only an `apply` function gets a warning
// instead of an error, because existing programs may read this way.

const schema = { rows: table<string, number>() }
const immutable = { initial: () => 0, apply: () => 0 }

// `selections.run` is told the version of the machine whose state is read. These are the default versions.
const tablesVersion = 1
const immutableVersion = 0
const noSignal = undefined

function selectionsOf(machine: ConstructorParameters<typeof MachineCode>[0]) {
  const host = { time: 0, now: () => host.time }
  const warnings: string[] = []
  const log = { ...silent, warn: (message: string) => void warnings.push(message) }
  return { selections: new Selections({ code: new MachineCode(machine), host, log }), host, warnings }
}

test('an async read of live tables is refused if the machine declares commands', () => {
  const { selections } = selectionsOf(collections(schema, { commands: {} }))
  // The read also fails, with a SyntaxError. If that rejection went unhandled, it would fail the test run.
  const failingRead = async (): Promise<unknown> => JSON.parse('')

  expect(() => selections.run(failingRead, tablesVersion, noSignal)).toThrow('must not be async')
})

test('an async read of live tables is logged once if the machine has an apply', async () => {
  const { selections, warnings } = selectionsOf(collections(schema, () => 0))

  const first = await selections.run(async () => 'first', tablesVersion, noSignal)
  const second = await selections.run(async () => 'second', tablesVersion, noSignal)

  expect(first).toBe('first')
  expect(second).toBe('second')
  expect(warnings).toEqual([expect.stringContaining('must not be async')])
})

test('the signal ends the wait for an async read of an immutable state', async () => {
  const { selections, warnings } = selectionsOf(immutable)
  const controller = new AbortController()
  const endlessRead = async (): Promise<unknown> => new Promise(() => undefined)
  const read = selections.run(endlessRead, immutableVersion, controller.signal)

  controller.abort()

  await expect(read).rejects.toMatchObject({ name: 'Rejected', detail: { code: 'aborted' } })
  expect(warnings).toEqual([])
})

test('a read that blocks the member is logged', () => {
  const { selections, host, warnings } = selectionsOf(immutable)

  // Only the second read reaches the limit of one second.
  for (const duration of [999, 1000]) selections.run(() => (host.time += duration), immutableVersion, noSignal)

  expect(warnings).toEqual([expect.stringContaining('a read has blocked this member')])
})
