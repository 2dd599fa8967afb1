import { expect, test } from 'vitest'
import { addVoters, startLoggedNode } from '../../test/fixtures/observe/logged-node.ts'

// The default log level reports elections with their causes, and the loss of a quorum.
//
// `startLoggedNode` starts m1 as the leader of term 2, without real peers. A test sets the leader, the term and the
// `connections` to peers directly. `newLines` then lets the event log check for changes, and returns its output.

test('an election is logged with its cause', async () => {
  const cluster = await startLoggedNode()
  const { node, connections, newLines } = cluster
  /** Begins the next term, with this leader or with none. */
  const elect = (leader: string | undefined): void => {
    node.replica.term++
    node.replica.leader = leader
  }
  addVoters(cluster, 'b', 'c')

  // Nothing is wrong with m1.
  elect('b')
  expect(newLines()).toEqual([
    'elected leader b in term 3: m1 is reachable, but handed over leadership or was replaced',
  ])

  connections.set('b', { connected: false })
  elect(undefined)
  expect(newLines()).toEqual(['lost leader b: the connection to b was lost'])

  // The next election is logged with the cause of that loss.
  elect('c')
  expect(newLines({ afterMs: 1200 })).toEqual(['elected leader c in term 5: the connection to b was lost'])

  // The member has heard nothing from c during those 1.2 seconds.
  elect(node.replica.self)
  expect(newLines()).toEqual(['elected leader m1 in term 6: c was silent for 1.2 s'])

  // Five seconds pass between two checks, which shows that the process was paused.
  elect('c')
  expect(newLines({ afterMs: 5000, checkEveryMs: 5000 })).toEqual([
    'elected leader c in term 7: this process did not run for 5.0 s',
  ])

  // The pause has only just ended, so it is named as a second possible cause.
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
  expect(newLines({ afterMs: 2900 })).toEqual([])
  expect(newLines({ afterMs: 30_000 })).toEqual([
    expect.stringMatching(/^no quorum for 3.0 s: cannot reach b, c\. Writes/),
  ])

  connections.set('b', { connected: true })
  expect(newLines({ afterMs: 100 })).toEqual([
    expect.stringMatching(/^no quorum for 33.0 s: no leader has been elected/),
  ])

  node.replica.leader = 'b'
  expect(newLines()).toEqual([expect.stringMatching(/^elected leader b/), 'quorum restored after 33.0 s'])
})

test('a PBFT primary that cannot reach a quorum says so', async () => {
  const cluster = await startLoggedNode('pbft')
  addVoters(cluster, 'b', 'c', 'd')

  // Three of four members are still a quorum, but two are not.
  cluster.connections.delete('d')
  expect(cluster.newLines({ afterMs: 5000 })).toEqual([])

  cluster.connections.delete('c')
  expect(cluster.newLines({ afterMs: 5000 })).toEqual([
    expect.stringMatching(/^no quorum for 3.0 s: cannot reach c, d/),
  ])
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
