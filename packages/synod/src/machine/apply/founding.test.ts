import { expect, test } from 'vitest'
import { commandWith, entryAt, standaloneMachine } from '../../../test/fixtures/replicate/standalone-machine.ts'
import type { Operation } from '../log/operations.ts'
import type { ReplicatedMachine } from '../replicated-machine.ts'
import { versioned } from '../plain/versioned.ts'

// Goal: a cluster gets a founding only if it is new when it reaches level 3, and then keeps it. Method: apply log
// entries to a machine without a member.

const adder = { initial: () => 0, apply: (sum: number, add: number) => sum + add }
const definition = versioned({ ...adder, version: 1, previous: adder })
const time = 2e12

/** Returns a machine that has applied these operations at level 2, and then a raise to `level`. */
function raisedAfter(operations: readonly Operation[], { level = 3, seed = 'e1' } = {}): ReplicatedMachine {
  const machine = standaloneMachine(definition)
  machine.apply(1, entryAt(1, { type: 'raise', level: 1 }), undefined)
  for (const [i, operation] of operations.entries()) machine.apply(2 + i, entryAt(2, operation), undefined)

  const raise = entryAt(2, { type: 'inputs', time, seed }, { type: 'raise', level })
  machine.apply(2 + operations.length, raise, undefined)
  return machine
}

test('a new cluster gets a lineage from the seed of its raise, and its effect IDs begin at the time', () => {
  const { state } = raisedAfter([])
  const other = raisedAfter([], { seed: 'e2' }).state

  // Members of later releases must derive the same name.
  expect(state.founding).toEqual({ lineage: '2719486232e9333608e92d4343b01cda', time, level: 3 })
  expect(other.founding?.lineage).not.toBe(state.founding?.lineage)
  expect(state.lastEffect).toBe(1000 * time)
})

test('a snapshot keeps the founding', () => {
  const machine = raisedAfter([])
  const copy = standaloneMachine(definition)

  const source = machine.snapshot()
  const sink = copy.install()
  for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) sink.write(chunk)
  sink.finish()

  expect(copy.state.founding).toEqual(machine.state.founding)
})

test('a cluster at level 2 gets no founding, because members of 0.2.0 would not', () => {
  const { state } = raisedAfter([], { level: 2 })

  expect(state).toMatchObject({ level: 2, founding: undefined, lastEffect: 0 })
})

test('a cluster with commands gets no founding, and its effect IDs continue', () => {
  const command = commandWith({ text: '1' })

  const { state } = raisedAfter([{ type: 'open', member: 'a', opening: 1 }, command])

  expect(state).toMatchObject({ level: 3, founding: undefined, lastEffect: 0 })
})

test('a cluster that may have served queries gets no founding, but unused effect IDs', () => {
  const { state } = raisedAfter([{ type: 'upgrade', version: 1, time: 0, kind: 'plain' }])

  expect(state).toMatchObject({ level: 3, founding: undefined, lastEffect: 1000 * time })
})
