import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { Unknown } from 'synod/internal/core'
import { OneNode } from '../../test/fixtures/one-node.ts'
import { askHttp } from '../../test/fixtures/ask-http.ts'

// Goal: the health endpoints report the true state, in etcd's format. Method: one member, with one fault at a time.
// The member has a fake replica in place of a cluster, so a test causes a fault by setting a field of `node.replica`.

let node: OneNode
/** The alarms that the member reports as active. */
let alarms: string[] = []
beforeEach(async () => {
  node = await new OneNode().start()
  alarms = []
  node.etcd.member.alarms = () => alarms
})
afterEach(async () => node.stop())

/** Returns the status and the body, separated by a space. */
async function get(path: string): Promise<string> {
  const { status, text } = await askHttp(node.port, 'GET', path)
  return `${status} ${text}`
}

function unhealthy(reason: string): string {
  return `503 {"health":"false","reason":"${reason}"}\n`
}

const healthy = '200 {"health":"true","reason":""}'

describe('/health', () => {
  test('pitfall W5: it is false without a leader, unless the check is serializable', async () => {
    node.replica.leader = undefined

    expect(await get('/health')).toBe(unhealthy('RAFT NO LEADER'))
    expect(await get('/health?serializable=true')).toBe(healthy)
  })

  test('it is false when a read finds no majority', async () => {
    node.replica.failure = new Unknown('no answer in time', { code: 'timeout' })

    expect(await get('/health')).toBe(unhealthy('RANGE ERROR:etcdserver: request timed out'))
  })

  test('it is false with an alarm, unless that alarm is excluded', async () => {
    alarms = ['NOSPACE']
    expect(await get('/health')).toBe(unhealthy('ALARM NOSPACE'))
    expect(await get('/health?exclude=CORRUPT')).toBe(unhealthy('ALARM NOSPACE'))
    expect(await get('/health?exclude=NOSPACE')).toBe(healthy)

    alarms = ['NOSPACE', 'CORRUPT']
    expect(await get('/health?exclude=NOSPACE')).toBe(unhealthy('ALARM CORRUPT'))
    expect(await get('/health?exclude=NOSPACE&exclude=CORRUPT')).toBe(healthy)
  })

  test('its results are counted', async () => {
    await get('/health')
    node.replica.leader = undefined
    await get('/health')
    await get('/health')

    expect(node.web.health).toMatchObject({ successes: 1, failures: 2 })
  })
})

describe('/livez and /readyz', () => {
  test('a member without a leader is live, but not ready', async () => {
    node.replica.leader = undefined

    expect(await get('/livez')).toBe('200 ok\n')
    expect(await get('/readyz')).toBe(
      '503 [+]non_learner ok\n[+]data_corruption ok\n[+]serializable_read ok\n[-]linearizable_read failed: etcdserver: request timed out\n\n',
    )
    expect(await get('/readyz?exclude=linearizable_read')).toBe('200 ok\n')
    expect(await get('/readyz/linearizable_read')).toBe(
      '503 [-]linearizable_read failed: etcdserver: request timed out\n\n',
    )
    expect(await get('/readyz/serializable_read')).toBe('200 ok\n')
  })

  test('pitfall W6: a full member stays live, and still serves reads', async () => {
    alarms = ['NOSPACE']

    expect(await get('/livez')).toBe('200 ok\n')
    expect(await get('/readyz')).toBe('200 ok\n')
  })

  test('a member with corrupt data is not ready', async () => {
    alarms = ['CORRUPT']

    expect(await get('/readyz/data_corruption')).toBe('503 [-]data_corruption failed: alarm activated: CORRUPT\n\n')
    expect(await get('/livez')).toBe('200 ok\n')
  })

  test.each([
    { repairing: true, reason: 'the log of this member is being repaired' },
    { repairing: false, reason: 'the permissions were being changed' },
  ])(
    'a member that refuses serializable reads says so, and stays live (repairing: $repairing)',
    async ({ repairing, reason }) => {
      // The member may have missed a change to the permissions, and has no leader from which it could catch up.
      node.replica.leader = undefined
      node.replica.machine.hasCaughtUp = false
      node.replica.repairing = repairing
      Object.assign(node.etcd.member, { mayLackUsersChange: true })

      expect(await get('/readyz/serializable_read')).toContain(`503 [-]serializable_read failed: ${reason}`)
      expect(await get('/livez?verbose')).toBe('200 [+]serializable_read ok\nok\n')
      expect(await get('/health?serializable=true')).toBe(healthy)
    },
  )

  test('a restarted member that can catch up passes the check of serializable reads', async () => {
    // The member may have missed a change to the permissions, but it has a leader.
    node.replica.machine.hasCaughtUp = false
    Object.assign(node.etcd.member, { mayLackUsersChange: true })

    expect(await get('/readyz/serializable_read')).toBe('200 ok\n')
  })

  test('a learner is not ready', async () => {
    node.replica.membership = { ...node.replica.membership, voters: [], learners: [node.replica.self] }

    expect(await get('/readyz/non_learner')).toBe('503 [-]non_learner failed: not supported for learner\n\n')
  })

  test('a removed member is not live', async () => {
    node.replica.isRemoved = true

    expect(await get('/livez?verbose')).toBe(
      '503 [-]serializable_read failed: this member was removed from the cluster\n\n',
    )
  })

  test('each check has its own path, and other paths are not found', async () => {
    expect(await get('/readyz/data_corruption?verbose')).toBe('200 [+]data_corruption ok\nok\n')
    for (const path of ['/livez/linearizable_read', '/readyz/x', '/readyz/', '/readyz/non_learner/x', '/health/x']) {
      expect(await get(path)).toBe('404 404 page not found\n')
    }
  })

  test('results are counted per check', async () => {
    await get('/readyz')
    node.replica.leader = undefined
    await get('/readyz')

    expect(node.web.health.counts.find(({ name }) => name === 'linearizable_read')).toEqual({
      kind: 'readyz',
      name: 'linearizable_read',
      success: 1,
      error: 1,
      healthy: false,
    })
  })
})
