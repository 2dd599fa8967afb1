import { describe, expect, test } from 'vitest'
import { noLeader } from '../../../test/fixtures/one-node.ts'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// Goal: `status` and `doctor` explain a member that is being repaired: it has lost data, and cannot vote until it has
// recovered that data from the others.
//
// `startedNode` gives a server named m1 with the real API, but with a fake replica in place of a cluster: a test sets
// the fields of `replica` to simulate failures.

test('status and doctor say when repairs leave too few voters', async () => {
  const { replica, url } = await startedNode()
  replica.repairing = true

  for (const command of ['status', 'doctor']) {
    const { stdout } = await runCommandInProcess([command, '--endpoints', url])
    expect(stdout).toMatch(/cannot vote until repaired.*disaster-recovery\.md/)
  }
})

describe.each(['status', 'doctor'])('%s', (command) => {
  test.each([
    { cause: 'a repair', login: [] },
    { cause: 'a repair', login: ['--user', 'root:pw'] },
    { cause: 'a change to the permissions', login: [] },
    { cause: 'a change to the permissions', login: ['--user', 'root:pw'] },
  ])('says to start the others if a member needs a quorum after $cause (login: $login)', async ({ cause, login }) => {
    const { replica, etcd, url } = await startedNode()
    // The member has users, and may have missed a change to them. It cannot check permissions until it has caught up.
    etcd.member.store.apply({ type: 'users', change: { type: 'roleAdd', name: 'root' } })
    replica.failure = noLeader
    replica.leader = undefined
    replica.machine.hasCaughtUp = false
    replica.repairing = cause === 'a repair'
    Object.assign(etcd.member, { mayLackUsersChange: true })

    const { code, stdout } = await runCommandInProcess([command, '--endpoints', url, ...login])

    expect(code).toBe(1)
    expect(stdout).toContain('start the other members')
    // The output neither blames the login, nor reveals the member's name (m1).
    expect(stdout).not.toMatch(/refuses|--user|m1/)
  })

  test('names the members that a repair is waiting for, if it knows them', async () => {
    const { replica, url } = await startedNode()
    replica.repairing = true
    replica.repairWaitsFor = `a response from ${replica.self}, 00000000000000b2, or a new entry`

    const { stdout } = await runCommandInProcess([command, '--endpoints', url])

    expect(stdout).toContain('the repair is waiting for a response from m1, 00000000000000b2, or a new entry')
  })

  test('says what holds up a recovery from restored volumes', async () => {
    const { replica, url } = await startedNode()
    Object.assign(replica, { recoveryObstacle: `member ${replica.self} has committed other entries` })

    const { stdout } = await runCommandInProcess([command, '--endpoints', url])

    expect(stdout).toContain('recovery: member m1 has committed other entries')
  })
})

describe('a member under repair that refuses to list the members', () => {
  async function damagedUrl(): Promise<string> {
    const { replica, url } = await startedNode()
    replica.failure = noLeader
    replica.leader = undefined
    replica.machine.hasCaughtUp = false
    replica.repairing = true
    return url
  }

  test('is a problem for doctor', async () => {
    const url = await damagedUrl()

    const { code, stdout } = await runCommandInProcess(['doctor', '--endpoints', url])

    expect(code).toBe(1)
    expect(stdout).toMatch(/^problem .*being repaired/m)
  })

  test('does not keep status from getting the names elsewhere', async () => {
    const urls = [await damagedUrl(), (await startedNode()).url]

    const { stdout } = await runCommandInProcess(['status', '--endpoints', urls.join(',')])

    expect(stdout).toMatch(/^m1 /m)
  })
})
