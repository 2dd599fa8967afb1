import { expect, test } from 'vitest'
import { z } from 'zod'
import { collections } from '../../../src/api/index.ts'
import { simulateReplicas } from '../../../src/testing/replicas/simulate-replicas.ts'
import { elect } from '../../fixtures/replicate/leadership.ts'
import { withoutFaults, salesSchema } from '../../fixtures/replicate/sales-deployment.ts'

// During a deployment with `execution: 'leader'`, the leader may lack a command or an input field that the caller's
// code has. Such a call must wait, and not lose its field.
//
// The members start with the code `upgradeFrom`, and `replicas.deploy(member)` restarts one with `machine`.

// The newer code adds the command `refund`, and the field `note` to the input of `sell`. Its `refine` accepts
// everything, and only makes the schema asynchronous.
const item = z.object({ item: z.string() })
const older = collections(salesSchema, {
  execution: 'leader',
  inputs: { sell: item },
  commands: { sell: (_, sale) => sale },
})
const newer = collections(salesSchema, {
  execution: 'leader',
  inputs: { sell: item.extend({ note: z.string().optional() }).refine(async () => true) },
  commands: { sell: (_, sale) => sale, refund: () => 'refunded' },
})

test('a new command or field waits for an updated leader, while other calls continue', async () => {
  await simulateReplicas({ ...withoutFaults, machine: newer, upgradeFrom: older }, async (replicas) => {
    await replicas.replica('a').commands.sell({ item: 'tea' })
    for (const member of ['b', 'c']) replicas.deploy(member)
    await elect(replicas, 'a')
    const { commands } = replicas.replica('b')

    // The leader, a, still has the older code. Only the call that this code understands completes.
    const results: unknown[] = []
    const waiting = [commands.refund(), commands.sell({ item: 'tea', note: 'hot' })].map(async (call) => {
      results.push(await call)
    })
    expect(await commands.sell({ item: 'rice' })).toEqual({ item: 'rice' })
    await replicas.sleep(3000)
    expect(results).toEqual([])

    await replicas.replica('a').close()
    replicas.deploy('a')
    await Promise.all(waiting)
    expect(results).toEqual(['refunded', { item: 'tea', note: 'hot' }])
  })
})

test('a new command or field is rejected at the timeout if the leader stays outdated', async () => {
  await simulateReplicas({ ...withoutFaults, machine: newer, upgradeFrom: older }, async (replicas) => {
    await replicas.replica('a').commands.sell({ item: 'tea' })
    replicas.deploy('b')
    await elect(replicas, 'a')
    const { commands } = replicas.replica('b')

    const calls = [commands.refund(), commands.sell({ item: 'tea', note: 'hot' })]
    const errors = await Promise.all(calls.map(async (call) => call.catch((error: unknown) => error)))

    const rejected = { name: 'Rejected', detail: { code: 'version-pending' } }
    expect(errors).toMatchObject([
      { ...rejected, message: expect.stringContaining('member a, has no command named refund: finish the deployment') },
      { ...rejected, message: expect.stringContaining('member a, would ignore the field note of sell') },
    ])
  })
})
