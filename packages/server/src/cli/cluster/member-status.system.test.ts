import { describe, expect, test } from 'vitest'
import { simpleMembership } from 'synod/internal/core'
import { noLeader } from '../../../test/fixtures/one-node.ts'
import { runHere } from '../../../test/fixtures/processes.ts'
import type { Ended } from '../../../test/fixtures/processes.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// Goal: the commands that an operator needs during an outage work without a quorum, and describe it correctly. Method:
// the last survivor of three members, with authentication on.
//
// `runHere` runs a `synod` command in this process, and returns its exit code and output. `startedNode` gives a server
// with the real API, but with a fake replica in place of a cluster: a test sets the fields of `replica` to simulate
// failures. A low `bcryptCost` makes logins fast.

/** Starts a member whose two peers are unreachable, and returns a function that runs a command against it. */
async function survivor(): Promise<(words: string) => Promise<Ended>> {
  const { replica, url } = await startedNode({ bcryptCost: 4 })
  const synod = async (words: string): Promise<Ended> => runHere([...words.split(' '), '--endpoints', url])
  for (const words of ['put k v', 'user add root:pw', 'user grant-role root root', 'auth enable']) await synod(words)

  const { voters } = simpleMembership([replica.self, '00000000000000b2', '00000000000000c3'])
  replica.membership = { ...replica.membership, voters }
  replica.peerHealth = voters.filter((id) => id !== replica.self).map((id) => ({ id, condition: 'unreachable' }))
  replica.failure = noLeader
  replica.leader = undefined
  return synod
}

test('status and doctor report the survivor, and name the recovery commands', async () => {
  const synod = await survivor()

  for (const command of ['status', 'endpoint status', 'doctor']) {
    const { stdout } = await synod(`${command} --user root:pw`)
    expect(stdout).toMatch(/1 of 3 voters[^]*keep the running members up.*--data-dir DIR.*--force-new-cluster/)
    expect(stdout).not.toMatch(/silent|no response|does not respond/)
  }
})

test('status does not suggest --cluster when it has asked every member', async () => {
  const synod = await survivor()

  const { stdout } = await synod('status --cluster --user root:pw')

  expect(stdout).toMatch(/no quorum found: .* needed$/m)
})

test('status and doctor say when repairs leave too few voters', async () => {
  const { replica, url } = await startedNode()
  replica.repairing = true

  for (const command of ['status', 'doctor']) {
    const { stdout } = await runHere([command, '--endpoints', url])
    expect(stdout).toMatch(/cannot vote until repaired.*disaster-recovery\.md/)
  }
})

// Each row has the role and the condition of a second member, the tolerance that the node reports, and the expected
// text.
test.each([
  ['voters', 'healthy', 1, 'tolerates 1 failure\n'],
  ['voters', 'healthy', 0, 'tolerates no failures: it has only 2 voters\n'],
  ['voters', 'unreachable', 1, 'tolerates 1 more failure: 00000000000000b2 is unreachable\n'],
  ['voters', 'unknown', 1, 'tolerates at most 1 failure\nnot upgraded, so their health is unknown: 00000000000000b2'],
  ['voters', 'unknown', 0, 'tolerates no failures: it has only 2 voters\n'],
  ['learners', 'unreachable', 0, 'tolerates no failures: it has only 1 voter\n'],
] as const)('status explains the tolerance if one of the %s is %s (%i)', async (role, condition, tolerance, text) => {
  const { replica, url } = await startedNode()
  const id = '00000000000000b2'
  replica.membership = { ...replica.membership, [role]: [...replica.membership[role], id] }
  replica.peerHealth = [{ id, condition }]
  replica.tolerance = tolerance

  expect((await runHere(['status', '--endpoints', url])).stdout).toContain(text)
})

test('status names the missing members when the quorum is lost', async () => {
  const synod = await survivor()

  expect((await synod('status --user root:pw')).stdout).toContain('00000000000000b2 is unreachable\n')
})

test('status says when the endpoints belong to different clusters', async () => {
  const first = await startedNode()
  const second = await startedNode({ initialClusterToken: 'other' })
  const urls = [first.url, second.url]

  expect((await runHere(['status', '--endpoints', urls.join(',')])).stdout).toContain('different clusters')
})

test('member list warns that it may be stale, and a serializable get works', async () => {
  const synod = await survivor()

  expect(await synod('member list --user root:pw')).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('m1'),
    stderr: expect.stringContaining('may be stale'),
  })
  expect(await synod('get k --serializable --user root:pw')).toMatchObject({ code: 0, stdout: 'k\nv\n' })
})

test.each(['', ' --user root:wrong'])(
  'a member that refuses the user%s is running, and reveals nothing',
  async (user) => {
    const synod = await survivor()

    for (const command of ['status', 'doctor', 'member list', 'get k --serializable']) {
      const { code, stdout, stderr } = await synod(`${command}${user}`)
      expect(code).toBe(1)
      expect(stdout + stderr).toMatch(/--user|authentication failed/)
      // The output neither takes the member for dead, nor shows its name (m1) or the stored value (v).
      expect(stdout + stderr).not.toMatch(/silent|no response|does not respond|start it|m1|^v$/m)
    }
  },
)

describe.each(['status', 'doctor'])('%s', (command) => {
  test.each([
    ['a repair', []],
    ['a repair', ['--user', 'root:pw']],
    ['a change to the permissions', []],
    ['a change to the permissions', ['--user', 'root:pw']],
  ])('says to start the others if a member needs a quorum after %s %j', async (cause, login) => {
    const { replica, etcd, url } = await startedNode()
    // The member has users, and may have missed a change to them. It cannot check permissions until it has caught up.
    etcd.member.store.apply({ type: 'users', change: { type: 'roleAdd', name: 'root' } })
    replica.failure = noLeader
    replica.leader = undefined
    replica.machine.hasCaughtUp = false
    replica.repairing = cause === 'a repair'
    Object.assign(etcd.member, { mayLackUsersChange: true })

    const { code, stdout } = await runHere([command, '--endpoints', url, ...login])

    expect(code).toBe(1)
    expect(stdout).toContain('start the other members')
    expect(stdout).not.toMatch(/refuses|--user|m1/)
  })

  test('names the members that a repair is waiting for, if it knows them', async () => {
    const { replica, url } = await startedNode()
    replica.repairing = true
    replica.repairWaitsFor = `a response from ${replica.self}, 00000000000000b2, or a new entry`

    const { stdout } = await runHere([command, '--endpoints', url])

    expect(stdout).toContain('the repair is waiting for a response from m1, 00000000000000b2, or a new entry')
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

    const { code, stdout } = await runHere(['doctor', '--endpoints', url])

    expect(code).toBe(1)
    expect(stdout).toMatch(/^problem .*being repaired/m)
  })

  test('does not keep status from getting the names elsewhere', async () => {
    const urls = [await damagedUrl(), (await startedNode()).url]

    const { stdout } = await runHere(['status', '--endpoints', urls.join(',')])

    expect(stdout).toMatch(/^m1 /m)
  })
})
