import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { simulateMembers } from '../../../test/fixtures/simulated-cluster.ts'

// Goal: every member renews leases and reports their time, not only the leader. Method: three simulated members.
// `cluster.ask(n, method, request)` calls member n, from 1 to 3. TTLs are in seconds, and keys in base64.

test('a lease can be renewed through any member', () =>
  simulateMembers(3, {}, async (cluster) => {
    await cluster.ask(1, 'Lease/LeaseGrant', { ID: '7', TTL: 60 })

    for (const { client } of cluster.members) {
      const stream = client.stream('Lease/LeaseKeepAlive')
      stream.send({ ID: '7' })
      expect(await stream.next()).toMatchObject({ ID: '7', TTL: '60' })

      // Lease 8 does not exist.
      stream.send({ ID: '8' })
      expect(await stream.next()).not.toHaveProperty('TTL')
      stream.cancel()
    }
  }))

test('a follower renews a lease and reports its time without writing to the log', () =>
  simulateMembers(3, {}, async (cluster) => {
    await cluster.ask(1, 'Lease/LeaseGrant', { ID: '7', TTL: 600 })

    // The leader may log a lease checkpoint at any time, so repeat until the index is the same before and after.
    await cluster.until(async () => {
      // The member after the leader, in the cycle 1, 2, 3.
      const follower = ((await cluster.leader()) % 3) + 1
      const { raftIndex } = await cluster.ask(follower, 'Maintenance/Status')

      const stream = cluster.member(follower).client.stream('Lease/LeaseKeepAlive')
      stream.send({ ID: '7' })
      expect(await stream.next()).toMatchObject({ ID: '7', TTL: '600' })
      stream.cancel()

      const { TTL } = await cluster.ask(follower, 'Lease/LeaseTimeToLive', { ID: '7' })
      expect(Number(TTL)).toBeGreaterThan(500)

      const statusAfter = await cluster.ask(follower, 'Maintenance/Status')
      return statusAfter['raftIndex'] === raftIndex
    })
  }))

test("every member reports a lease's remaining time as the leader tracks it", () =>
  simulateMembers(3, {}, async (cluster) => {
    await cluster.ask(1, 'Lease/LeaseGrant', { ID: '4711', TTL: '100' })
    await cluster.ask(1, 'KV/Put', { key: 'YQ==', lease: '4711' })

    // Five of the lease's 100 seconds pass, in simulated time.
    await sleep(5000)

    for (const member of [1, 2, 3]) {
      const answer = await cluster.ask(member, 'Lease/LeaseTimeToLive', { ID: '4711', keys: true })
      expect(answer).toMatchObject({ ID: '4711', grantedTTL: '100', keys: ['YQ=='] })
      expect(Number(answer['TTL'])).toBeGreaterThan(90)
      expect(Number(answer['TTL'])).toBeLessThanOrEqual(95)

      // An unknown lease has a TTL of -1.
      expect(await cluster.ask(member, 'Lease/LeaseTimeToLive', { ID: '999' })).toMatchObject({ ID: '999', TTL: '-1' })

      const { leases } = await cluster.ask(member, 'Lease/LeaseLeases')
      expect(JSON.stringify(leases)).toContain('"4711"')
    }
  }))
