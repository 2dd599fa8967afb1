import { simpleMembership } from 'synod/internal/core'
import { writeContact } from 'synod/internal/member'
import { expect, test } from 'vitest'
import { addVoters, startLoggedNode } from '../../test/fixtures/observe/logged-node.ts'
import { runCommandInProcess } from '../../test/fixtures/processes.ts'

// The default log level reports changes to members, users and the store.
//
// `startLoggedNode` starts m1 as the leader of term 2, without real peers. A test changes `node.replica` directly, or
// runs a `synod` command. `newLines` then lets the event log check for changes, and returns its output.

test('leader and membership changes are logged once, with member names', async () => {
  const { node, newLines } = await startLoggedNode()
  const { replica } = node
  const alone = replica.membership
  const b = '00000000000000b2'
  const contacts = (name: string) => ({ ...alone.contacts, [b]: writeContact({ name, peerUrls: ['http://b:2380'] }) })

  replica.membership = { ...alone, learners: [b], contacts: contacts('') }
  expect(newLines()).toEqual(['added member http://b:2380 as a learner'])

  replica.membership = simpleMembership([replica.self, b], contacts('b'))
  expect(newLines()).toEqual(['member http://b:2380 is now named b', 'promoted member b to voter'])

  Object.assign(replica, { leader: b, term: 3 })
  expect(newLines()).toEqual(['elected leader b in term 3: m1 did not hear from a quorum'])

  Object.assign(replica, { leader: undefined, term: 4, membership: alone })
  expect(newLines()).toEqual(['lost leader b: b is no longer a voter', 'removed member b'])

  // A new term without a leader is not an event.
  replica.term++
  expect(newLines()).toEqual([])
})

test("a peer's problem and its recovery are logged once", async () => {
  const cluster = await startLoggedNode()
  addVoters(cluster, 'b', 'c')

  const lines = (['healthy', 'unreachable', 'healthy', 'disk-stalled', 'healthy'] as const).flatMap((condition) => {
    cluster.node.replica.peerHealth = [{ id: 'b', condition }]
    return cluster.newLines({ afterMs: 3000 })
  })

  // An unreachable peer gets no line here, because the transport already logs lost connections.
  expect(lines).toEqual(['member b has a disk that does not respond', 'member b is healthy again'])
})

test('changes to users, roles and authentication are logged without passwords or keys', async () => {
  const { node, newLines } = await startLoggedNode()
  const steps = [
    { command: 'user add root:secret', line: 'added user "root"' },
    { command: 'user grant-role root root', line: 'changed the roles of user "root"' },
    { command: 'role add app', line: 'added role "app"' },
    { command: 'role grant-permission app read key', line: 'changed the permissions of role "app"' },
    { command: 'role delete app', line: 'deleted role "app"' },
    { command: 'auth enable', line: 'enabled authentication' },
    { command: 'auth disable --user root:secret', line: 'disabled authentication' },
  ]

  for (const { command, line } of steps) {
    await runCommandInProcess([...command.split(' '), '--endpoints', node.url])
    expect(newLines()).toEqual([line])
  }
})

test('a compaction is logged', async () => {
  const { node, newLines } = await startLoggedNode()
  for (const words of ['put k v', 'compaction 2'])
    await runCommandInProcess([...words.split(' '), '--endpoints', node.url])
  expect(newLines()).toEqual(['discarded the history before revision 2 (compaction)'])
})

test('an alarm is logged when it is raised and when it is cleared', async () => {
  const { node, newLines } = await startLoggedNode()
  const corrupt = 2
  const alarm = { alarm: corrupt, member: BigInt(`0x${node.replica.self}`), quotaBytes: 0 }
  node.etcd.member.store.alarms.raise(alarm)
  expect(newLines()).toEqual(['alarm CORRUPT of member m1 was raised'])

  node.etcd.member.store.alarms.clear(alarm)
  expect(newLines()).toEqual(['alarm CORRUPT of member m1 was cleared'])
})
