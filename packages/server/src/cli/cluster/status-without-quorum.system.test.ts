import { expect, test } from 'vitest'
import { simpleMembership } from 'synod/internal/core'
import { noLeader } from '../../../test/fixtures/one-node.ts'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import type { Ended } from '../../../test/fixtures/processes.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// Goal: the commands that an operator needs during an outage work without a quorum, and describe it correctly. Method:
// the last survivor of three members, with authentication on.
//
// `startedNode` gives a server with the real API, but with a fake replica in place of a cluster. A low `bcryptCost`
// makes logins fast.

/** Starts a member whose two peers are unreachable, and returns a function that runs a command against it. */
async function survivor(): Promise<(words: string) => Promise<Ended>> {
  const { replica, url } = await startedNode({ bcryptCost: 4 })
  const synod = async (words: string): Promise<Ended> => runCommandInProcess([...words.split(' '), '--endpoints', url])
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

test('status names the missing members when the quorum is lost', async () => {
  const synod = await survivor()

  expect((await synod('status --user root:pw')).stdout).toContain('00000000000000b2 is unreachable\n')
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
