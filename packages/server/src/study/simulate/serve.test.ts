import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { findProtocol } from './protocols.ts'
import { shrinkRun } from './serve.ts'

// A _plan_ describes one run of `synod simulate`, with its faults. Shrinking looks for a smaller plan that violates the
// same invariant. Its limit, `eventsMax`, counts simulated events and not real time. The last argument of `shrinkRun`
// is called for each such event.

test('shrinking stops at the same plan, however slow the machine is', async () => {
  // The example has a bug, which seed 1 finds.
  const protocol = await findProtocol(join(import.meta.dirname, '../../../../../examples/paxos.ts'))
  const seed = 1
  const plan = protocol.draw(seed, {})
  const invariant = protocol.run(plan).violation?.invariant ?? ''
  const task = {
    type: 'shrink',
    plan,
    invariant,
    eventsMax: 5000,
    // The flag that Ctrl-C would set. It stays 0 here.
    stopFlag: new Int32Array(new SharedArrayBuffer(4)),
  } as const

  const onFastMachine = shrinkRun(protocol, task, () => undefined)

  // Now every simulated event takes a minute.
  vi.useFakeTimers({ toFake: ['performance', 'Date'] })
  onTestFinished(() => void vi.useRealTimers())
  const onSlowMachine = shrinkRun(protocol, task, () => void vi.advanceTimersByTime(60_000))

  // The limit was reached, so it has decided where shrinking stopped.
  expect(onFastMachine?.stoppedEarly).toBe(true)
  expect(onSlowMachine).toEqual(onFastMachine)
})
