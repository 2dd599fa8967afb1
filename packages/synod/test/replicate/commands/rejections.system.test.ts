import { expect, test } from 'vitest'
import { collections } from '../../../src/api/index.ts'
import { simulateReplicas } from '../../../src/api/simulate-replicas.ts'
import { smallMemberOptions } from '../../../src/testing/member-world.ts'
import { withoutFaults, schema } from '../../fixtures/replicate/declared-commands.ts'
import { LocalCluster } from '../../fixtures/replicate/local-cluster.ts'

// The details of a rejection, and the limit on a command's size.
//
// `cluster.options(node, members)` gives the options of member
// `node`, in a cluster with one member for each letter of `members`.

test('a rejection keeps its code and data through a retry, a restart and a snapshot', async () => {
  const data = { until: new Date(5), balance: 7n }
  const machine = collections(schema, {
    execution: 'all',
    commands: {
      fill: ({ names }, name: string) => names.set(name, 0),
      pay({ names }) {
        if (names.size === 0) throw Object.assign(new RangeError('too little'), { code: 'funds', data })
      },
    },
  })

  await simulateReplicas({ machine, ...withoutFaults, members: ['a'] }, async (replicas) => {
    const expectPaymentRejected = async (): Promise<void> => {
      await expect(replicas.replica().commands.pay(undefined, { key: 'k' })).rejects.toMatchObject({
        detail: { code: 'thrown', errorCode: 'funds', data },
        cause: { name: 'RangeError', code: 'funds', data },
      })
    }
    const fillAndRestart = async (fillCount: number): Promise<void> => {
      for (let i = 0; i < fillCount; i++) await replicas.replica().commands.fill(`${i}`)
      // Only the process dies, so the writes that are not synced yet survive.
      replicas.crash('a', /* losesPower */ false)
      replicas.start('a')
    }

    await expectPaymentRejected()

    // From now on, `pay` would succeed. So a rejection must be the stored outcome of the idempotency key.
    await fillAndRestart(1)
    await expectPaymentRejected()

    const enoughForSnapshot = 2 * Number(smallMemberOptions.snapshots?.entries)
    await fillAndRestart(enoughForSnapshot)
    await expectPaymentRejected()

    // The simulation's final checks run on a member that has restarted once more.
    await fillAndRestart(0)
  })
})

test('a command carries 14 MiB of binary data', async () => {
  const cluster = await LocalCluster.create()
  const machine = collections(schema, { execution: 'all', commands: { measure: (_, blob: Uint8Array) => blob.length } })
  const start = async (node: string) =>
    cluster.start({ ...cluster.options(node, 'ab'), machine, electionTimeout: 2000 })
  const [a] = await Promise.all([start('a'), start('b')])
  const blob = new Uint8Array(14 * 2 ** 20)

  expect(await a.commands.measure(blob)).toBe(blob.length)
})
