import { expect, test } from 'vitest'
import { simulateReplicas } from '../../../src/testing/replicas/simulate-replicas.ts'
import { withoutFaults, notesMachine } from '../../fixtures/replicate/notes-machine.ts'

// With `execution: 'leader'`, timers fire in a defined order. Each timer of `notesMachine` appends its name to a list,
// which the query `all` returns.

test('timers fire once, by their time and then in the order in which they were set', async () => {
  // `plan` sets timers, each of which adds its name as a note. They have five different delays, in mixed order.
  const timers = Array.from({ length: 40 }, (_, index): [string, number] => [`timer ${index}`, 500 + ((index * 7) % 5)])

  await simulateReplicas({ ...withoutFaults, machine: notesMachine() }, async (replicas) => {
    await replicas.replica().commands.plan(timers)
    await replicas.sleep(3000)

    const inOrder = timers.toSorted(([, a], [, b]) => a - b).map(([name]) => name)
    expect(await replicas.replica().queries.all()).toEqual(inOrder)
  })
})

test('a timer that a timer sets for an earlier time fires before those that are due later', async () => {
  await simulateReplicas({ ...withoutFaults, machine: notesMachine() }, async (replicas) => {
    // This sets the timers `chain` and, 1 ms after it, `later`. When `chain` fires, it sets `follow-up` for a past time.
    await replicas.replica().commands.planChain()
    await replicas.sleep(2000)

    expect(await replicas.replica().queries.all()).toEqual(['chain', 'follow-up', 'later'])
  })
})
