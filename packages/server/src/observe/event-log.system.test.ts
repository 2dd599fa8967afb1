import type { EngineName } from 'synod/internal/assembly/names'
import { simpleMembership } from 'synod/internal/core'
import { writeContact } from 'synod/internal/member'
import { expect, test, vi } from 'vitest'
import { LocalMember } from '../etcd/local-member.ts'
import { EventLog } from './event-log.ts'
import { PeerWatch } from '../etcd/cluster/peer-watch.ts'
import { silent } from '../../test/fixtures/one-node.ts'
import type { OneNode } from '../../test/fixtures/one-node.ts'
import { runHere } from '../../test/fixtures/processes.ts'
import { startedNode } from '../../test/fixtures/started-node.ts'

// Goal: the default log level reports cluster events by name. Method: a node without real peers. The test sets the
// leader, term and membership directly in `node.replica`, and reads what the event log makes of them.

interface LoggedNode {
  readonly node: OneNode
  readonly connections: Map<string, { connected: boolean }>
  /** Lets `ms` pass, with a check every `stepMs`, and returns the new lines, each with its cause. */
  readonly newLines: (ms?: number, stepMs?: number) => string[]
}

/** Starts the one-member cluster of m1 in term 2 with an event log, and consumes the line about its first election. */
async function startLoggedNode(engine: EngineName = 'raft'): Promise<LoggedNode> {
  const node = await startedNode({ bcryptCost: 4 })
  const lines: string[] = []
  const add = (message: string, { cause }: { cause?: unknown } = {}): void =>
    void lines.push(typeof cause === 'string' ? `${message}: ${cause}` : message)

  let now = 0
  const connections: LoggedNode['connections'] = new Map()
  const peers = new PeerWatch(100, () => now)
  const member = new LocalMember(node.etcd.member, engine)
  const events = new EventLog({ ...node.etcd, config: { ...node.config, engine }, member, peers }, connections)

  // Only the test decides when to check.
  vi.useFakeTimers({ toFake: ['setInterval'] })
  events.start({ ...silent, info: add, warn: add })
  vi.useRealTimers()

  const newLines = (ms = 0, stepMs = 100): string[] => {
    const end = now + ms
    do {
      now = Math.min(end, now + stepMs)
      events.check(now)
    } while (now < end)
    return lines.splice(0)
  }

  expect(newLines()).toEqual([engine === 'pbft' ? 'new primary m1 in view 2' : 'elected leader m1 in term 2'])
  return { node, connections, newLines }
}

/** Adds connected voters, whose IDs are their names. */
function addVoters({ node: { replica }, connections, newLines }: LoggedNode, ...names: string[]): void {
  const contacts = Object.fromEntries(names.map((name) => [name, writeContact({ name })]))
  replica.membership = simpleMembership([replica.self, ...names], { ...replica.membership.contacts, ...contacts })
  for (const name of names) connections.set(name, { connected: true })
  newLines()
}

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

  replica.term++
  expect(newLines()).toEqual([])
})

test("a peer's problem and its recovery are logged once", async () => {
  const cluster = await startLoggedNode()
  addVoters(cluster, 'b', 'c')

  const lines = (['healthy', 'unreachable', 'healthy', 'disk-stalled', 'healthy'] as const).flatMap((condition) => {
    cluster.node.replica.peerHealth = [{ id: 'b', condition }]
    return cluster.newLines(3000)
  })

  // An unreachable peer gets no line here, because the transport already logs lost connections.
  expect(lines).toEqual(['member b has a disk that does not respond', 'member b is healthy again'])
})

test('changes to users, roles and authentication are logged without passwords or keys', async () => {
  const { node, newLines } = await startLoggedNode()
  for (const [words, line] of [
    ['user add root:secret', 'added user "root"'],
    ['user grant-role root root', 'changed the roles of user "root"'],
    ['role add app', 'added role "app"'],
    ['role grant-permission app read key', 'changed the permissions of role "app"'],
    ['role delete app', 'deleted role "app"'],
    ['auth enable', 'enabled authentication'],
    ['auth disable --user root:secret', 'disabled authentication'],
  ] as const) {
    await runHere([...words.split(' '), '--endpoints', node.url])
    expect(newLines()).toEqual([line])
  }
})

test('an election is logged with its cause', async () => {
  const cluster = await startLoggedNode()
  const { node, connections, newLines } = cluster
  const elect = (leader: string | undefined): void => {
    node.replica.term++
    node.replica.leader = leader
  }
  addVoters(cluster, 'b', 'c')

  elect('b')
  expect(newLines()).toEqual([
    'elected leader b in term 3: m1 is reachable, but handed over leadership or was replaced',
  ])

  connections.set('b', { connected: false })
  elect(undefined)
  expect(newLines()).toEqual(['lost leader b: the connection to b was lost'])

  elect('c')
  expect(newLines(1200)).toEqual(['elected leader c in term 5: the connection to b was lost'])

  elect(node.replica.self)
  expect(newLines()).toEqual(['elected leader m1 in term 6: c was silent for 1.2 s'])

  // Five seconds pass between two checks.
  elect('c')
  expect(newLines(5000, 5000)).toEqual(['elected leader c in term 7: this process did not run for 5.0 s'])

  connections.set('c', { connected: false })
  node.replica.leader = undefined
  expect(newLines()).toEqual(['lost leader c: the connection to c was lost, and this process did not run for 5.0 s'])

  node.replica.leader = 'c'
  expect(newLines()).toEqual(['elected leader c is back, still in term 7'])
})

test('a lost quorum is logged with the missing members, repeated, and its return is logged', async () => {
  const cluster = await startLoggedNode()
  const { node, connections, newLines } = cluster
  addVoters(cluster, 'b', 'c')

  connections.clear()
  node.replica.leader = undefined
  expect(newLines()).toEqual(['lost leader m1: m1 did not hear from a quorum'])

  // The warning comes after three election timeouts of a second each, and is repeated after 30 seconds.
  expect(newLines(2900)).toEqual([])
  expect(newLines(30_000)).toEqual([expect.stringMatching(/^no quorum for 3.0 s: cannot reach b, c\. Writes/)])

  connections.set('b', { connected: true })
  expect(newLines(100)).toEqual([expect.stringMatching(/^no quorum for 33.0 s: no leader has been elected/)])

  node.replica.leader = 'b'
  expect(newLines()).toEqual([expect.stringMatching(/^elected leader b/), 'quorum restored after 33.0 s'])
})

test('a PBFT primary that cannot reach a quorum says so', async () => {
  const cluster = await startLoggedNode('pbft')
  addVoters(cluster, 'b', 'c', 'd')

  // Three of four members are still a quorum, but two are not.
  cluster.connections.delete('d')
  expect(cluster.newLines(5000)).toEqual([])

  cluster.connections.delete('c')
  expect(cluster.newLines(5000)).toEqual([expect.stringMatching(/^no quorum for 3.0 s: cannot reach c, d/)])
})

test('under PBFT, the log speaks of primaries and views', async () => {
  const cluster = await startLoggedNode('pbft')
  const { node, newLines } = cluster
  addVoters(cluster, 'b', 'c', 'd')
  const cause = 'm1 is reachable, but this member asked for a new view'

  Object.assign(node.replica, { leader: undefined, term: 3 })
  expect(newLines()).toEqual([`lost primary m1: ${cause}`])

  node.replica.leader = 'b'
  expect(newLines()).toEqual([`new primary b in view 3: ${cause}`])

  Object.assign(node.replica, { leader: 'c', term: 4 })
  expect(newLines()).toEqual(['new primary c in view 4: b is reachable, but a view change replaced it'])
})

test('compactions and alarms are logged', async () => {
  const { node, newLines } = await startLoggedNode()
  for (const words of ['put k v', 'compaction 2']) await runHere([...words.split(' '), '--endpoints', node.url])
  expect(newLines()).toEqual(['discarded the history before revision 2 (compaction)'])

  // Alarm type 2 is CORRUPT.
  const alarm = { alarm: 2, member: BigInt(`0x${node.replica.self}`), quotaBytes: 0 }
  node.etcd.member.store.alarms.raise(alarm)
  expect(newLines()).toEqual(['alarm CORRUPT of member m1 was raised'])

  node.etcd.member.store.alarms.clear(alarm)
  expect(newLines()).toEqual(['alarm CORRUPT of member m1 was cleared'])
})
