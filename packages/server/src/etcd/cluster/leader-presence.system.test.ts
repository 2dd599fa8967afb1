import { afterEach, beforeEach, expect, test } from 'vitest'
import { Unknown } from 'synod/internal/core'
import { EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { OneNode } from '../../../test/fixtures/one-node.ts'

// Goal: a PBFT replica serves its clients as long as its writes commit, even if it knows no leader. That happens if it
// has asked for a new primary, and the others carry on with the old one. To find out, the member sends a probe, which
// is an empty write, at each tick of a timer.
//
// Method: one member with a fake replica. The test sets the replica's `leader`, and its `failure` to make writes fail.

let node: OneNode
let client: EtcdClient
beforeEach(async () => {
  node = await new OneNode().start()
  node.replica.leader = undefined
  client = new EtcdClient(node.port)
})
afterEach(async () => {
  client.close()
  await node.stop()
})

const noLeader = 'etcdserver: no leader'
const served = { errors: [], refused: false, ready: true }
const alone = { errors: [noLeader], refused: true, ready: false }

/** What health checks and clients see after the next tick. */
async function afterTick(): Promise<object> {
  // This is what the timer calls at each tick.
  node.etcd.leader.probeIfNeeded()

  const { errors = [] } = (await client.call('Maintenance/Status', {})) as { errors?: string[] }
  // With the `hasleader` metadata, even a serializable read is refused if the member has no leader.
  const read = await client.call('KV/Range', { key: btoa('k'), serializable: true }, { hasleader: 'true' })
  const { error } = read as { error?: { message: string } }
  const ready = await fetch(`http://127.0.0.1:${node.port}/readyz`)
  return { errors, refused: error?.message === noLeader, ready: ready.ok }
}

test('a member has a leader while its probes commit, and none once they fail', async () => {
  expect(node.etcd.leader.isPresent).toBe(false)
  // A committed probe counts for three ticks. Being served for five shows that the member keeps probing.
  for (let i = 0; i < 5; i++) expect(await afterTick()).toEqual(served)

  node.replica.failure = new Unknown('no answer in time', { code: 'timeout' })
  // From now on the probes fail, and the last committed one runs out at the third tick.
  await afterTick()
  await afterTick()
  expect(await afterTick()).toEqual(alone)

  node.replica.failure = undefined
  expect(await afterTick()).toEqual(served)
})

test('a member that knows its leader writes nothing', async () => {
  node.replica.leader = node.replica.self
  expect(await afterTick()).toEqual(served)
  // The log is still empty, so there was no probe.
  expect(node.replica.index).toBe(0)
})

test('a member reports that it is being repaired, and has a leader as soon as the repair ends', async () => {
  Object.assign(node.replica, { leader: node.replica.self, repairing: true })
  expect(await afterTick()).toMatchObject({ errors: [expect.stringContaining('being repaired')], ready: false })

  // A PBFT replica asks for a new primary when its repair ends, and so names no leader. The probe that it sent during
  // the repair still counts.
  Object.assign(node.replica, { leader: undefined, repairing: false })
  expect(node.etcd.leader.isPresent).toBe(true)
})
