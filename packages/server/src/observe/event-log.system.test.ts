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

// Goal: the default log level reports cluster events by name. Method: a node whose state the test changes.

interface Logged {
  readonly node: OneNode
  readonly connections: Map<string, { connected: boolean }>
  /** Lets this many milliseconds pass, and returns the new lines, each with its cause. */
  readonly news: (ms?: number, stepMs?: number) => string[]
}

async function logged(engine: EngineName = 'raft'): Promise<Logged> {
  const node = await startedNode({ bcryptCost: 4 })
  const lines: string[] = []
  const add = (message: string, { cause }: { cause?: unknown } = {}): void =>
    void lines.push(typeof cause === 'string' ? `${message}: ${cause}` : message)
  let now = 0
  const connections: Logged['connections'] = new Map()
  const peers = new PeerWatch(100, () => now)
  const member = new LocalMember(node.etcd.member, engine)
  const events = new EventLog({ ...node.etcd, config: { ...node.config, engine }, member, peers }, connections)
  // Only the test decides when to check.
  vi.useFakeTimers({ toFake: ['setInterval'] })
  events.start({ ...silent, info: add, warn: add })
  vi.useRealTimers()
  const news = (ms = 0, stepMs = 100): string[] => {
    const end = now + ms
    do {
      now = Math.min(end, now + stepMs)
      events.check(now)
    } while (now < end)
    return lines.splice(0)
  }
  expect(news()).toEqual([engine === 'pbft' ? 'new primary m1 in view 2' : 'elected leader m1 in term 2'])
  return { node, connections, news }
}

/** Adds connected voters, whose IDs are their names. */
function grow({ node: { replica }, connections, news }: Logged, ...names: string[]): void {
  const contacts = Object.fromEntries(names.map((name) => [name, writeContact({ name })]))
  replica.membership = simpleMembership([replica.self, ...names], { ...replica.membership.contacts, ...contacts })
  for (const name of names) connections.set(name, { connected: true })
  news()
}

test('leader and membership changes are logged once, with member names', async () => {
  const { node, news } = await logged()
  const { replica } = node
  const alone = replica.membership
  const b = '00000000000000b2'
  const contacts = (name: string) => ({ ...alone.contacts, [b]: writeContact({ name, peerUrls: ['http://b:2380'] }) })
  replica.membership = { ...alone, learners: [b], contacts: contacts('') }
  expect(news()).toEqual(['added member http://b:2380 as a learner'])
  replica.membership = simpleMembership([replica.self, b], contacts('b'))
  expect(news()).toEqual(['member http://b:2380 is now named b', 'promoted member b to voter'])
  Object.assign(replica, { leader: b, term: 3 })
  expect(news()).toEqual(['elected leader b in term 3: m1 did not hear from a quorum'])
  Object.assign(replica, { leader: undefined, term: 4, membership: alone })
  expect(news()).toEqual(['lost leader b: b is no longer a voter', 'removed member b'])
  replica.term++
  expect(news()).toEqual([])
})

test("a peer's problem and its recovery are logged once", async () => {
  const cluster = await logged()
  grow(cluster, 'b', 'c')
  const lines = (['healthy', 'unreachable', 'healthy', 'disk-stalled', 'healthy'] as const).flatMap((condition) => {
    cluster.node.replica.peerHealth = [{ id: 'b', condition }]
    return cluster.news(3000)
  })
  expect(lines).toEqual(['member b has a disk that does not respond', 'member b is healthy again'])
})

test('changes to users, roles and authentication are logged without passwords or keys', async () => {
  const { node, news } = await logged()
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
    expect(news()).toEqual([line])
  }
})

test('an election is logged with its cause', async () => {
  const all = await logged()
  const { node, connections, news } = all
  const elect = (leader: string | undefined): unknown =>
    Object.assign(node.replica, { leader, term: ++node.replica.term })
  grow(all, 'b', 'c')
  elect('b')
  expect(news()).toEqual(['elected leader b in term 3: m1 is reachable, but handed over leadership or was replaced'])
  connections.set('b', { connected: false })
  elect(undefined)
  expect(news()).toEqual(['lost leader b: the connection to b was lost'])
  elect('c')
  expect(news(1200)).toEqual(['elected leader c in term 5: the connection to b was lost'])
  elect(node.replica.self)
  expect(news()).toEqual(['elected leader m1 in term 6: c was silent for 1.2 s'])
  elect('c')
  expect(news(5000, 5000)).toEqual(['elected leader c in term 7: this process did not run for 5.0 s'])
  connections.set('c', { connected: false })
  node.replica.leader = undefined
  expect(news()).toEqual(['lost leader c: the connection to c was lost, and this process did not run for 5.0 s'])
  node.replica.leader = 'c'
  expect(news()).toEqual(['elected leader c is back, still in term 7'])
})

test('a lost quorum is logged with the missing members, repeated, and its return is logged', async () => {
  const all = await logged()
  const { node, connections, news } = all
  grow(all, 'b', 'c')
  connections.clear()
  node.replica.leader = undefined
  expect(news()).toEqual(['lost leader m1: m1 did not hear from a quorum'])
  expect(news(2900)).toEqual([])
  expect(news(30_000)).toEqual([expect.stringMatching(/^no quorum for 3.0 s: cannot reach b, c\. Writes/)])
  connections.set('b', { connected: true })
  expect(news(100)).toEqual([expect.stringMatching(/^no quorum for 33.0 s: no leader has been elected/)])
  node.replica.leader = 'b'
  expect(news()).toEqual([expect.stringMatching(/^elected leader b/), 'quorum restored after 33.0 s'])
})

test('a PBFT primary that cannot reach a quorum says so', async () => {
  const all = await logged('pbft')
  grow(all, 'b', 'c', 'd')
  all.connections.delete('d')
  expect(all.news(5000)).toEqual([])
  all.connections.delete('c')
  expect(all.news(5000)).toEqual([expect.stringMatching(/^no quorum for 3.0 s: cannot reach c, d/)])
})

test('under PBFT, the log speaks of primaries and views', async () => {
  const all = await logged('pbft')
  const { node, news } = all
  grow(all, 'b', 'c', 'd')
  const cause = 'm1 is reachable, but this member asked for a new view'
  Object.assign(node.replica, { leader: undefined, term: 3 })
  expect(news()).toEqual([`lost primary m1: ${cause}`])
  node.replica.leader = 'b'
  expect(news()).toEqual([`new primary b in view 3: ${cause}`])
  Object.assign(node.replica, { leader: 'c', term: 4 })
  expect(news()).toEqual(['new primary c in view 4: b is reachable, but a view change replaced it'])
})

test('compactions and alarms are logged', async () => {
  const { node, news } = await logged()
  for (const words of ['put k v', 'compaction 2']) await runHere([...words.split(' '), '--endpoints', node.url])
  expect(news()).toEqual(['discarded the history before revision 2 (compaction)'])
  const alarm = { alarm: 2, member: BigInt(`0x${node.replica.self}`), quotaBytes: 0 }
  node.etcd.member.store.alarms.raise(alarm)
  expect(news()).toEqual(['alarm CORRUPT of member m1 was raised'])
  node.etcd.member.store.alarms.clear(alarm)
  expect(news()).toEqual(['alarm CORRUPT of member m1 was cleared'])
})
