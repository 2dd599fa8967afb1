import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { Hello, Refusal } from '../../src/core/index.ts'
import { writeContact } from '../../src/member/index.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// A member accepts any process that connects, since its own membership may be stale, but a non-member cannot harm it.
// The tests play the member's network. `greeted` hands it a handshake, whose `contact` is a JSON text with the sender's
// addresses. `refused(from, refusal)` tells it that the process `from` has refused the member's own handshake.
//
// The simulated cluster replicates a list of numbers. `puts(from, to)` appends a range of them at the leader. A
// membership change that succeeds returns its log `index`. `run(ms, until)` returns whether `until` became true in that
// time.

/** A valid contact without any address. */
const emptyContact = '{"v":1}'

/** Returns a's response to a handshake, by default from the unknown process x. Undefined means that it is accepted. */
function greet(cluster: TallyCluster, hello: Partial<Hello>): Refusal | undefined | 'no answer' {
  let answer: Refusal | undefined | 'no answer' = 'no answer'
  const complete = {
    cluster: '00000000000000c1',
    from: 'x',
    to: 'a',
    diskId: 'disk-x',
    protocol: 'raft',
    contact: '',
    ...hello,
  }
  cluster.runningMember('a').greeted(complete, (refusal) => (answer = refusal))
  cluster.run(100)
  return answer
}

function started(): TallyCluster {
  const cluster = new TallyCluster()
  cluster.startAll()
  cluster.puts(1, 3)
  return cluster
}

function expectAServesWrites(cluster: TallyCluster): void {
  cluster.putsAt('a', 4, 5)
}

/** Returns the size of a's file `peers`, in which it records the disk IDs of its peers. */
function peersFileSize(cluster: TallyCluster): number {
  return cluster.node('a').disk.files.get('peers')?.bytes.length ?? 0
}

describe('a non-member', () => {
  it('cannot convince a member that it was removed or has lost its disk, but a peer can', () => {
    const cluster = started()
    expect(greet(cluster, { contact: writeContact({ peerUrls: ['http://127.0.0.1:9'] }) })).toBe(undefined)

    for (const code of ['removed', 'lost-disk'] as const) {
      cluster.runningMember('a').refused('x', { code, message: 'you are not wanted' })
      cluster.run(5_000)
      expect(cluster.node('a').halted).toBe(undefined)

      // The refusal must have no effect after a restart either.
      cluster.kill('a')
      cluster.start('a')
      cluster.run(1_000)
    }
    expectAServesWrites(cluster)

    cluster.runningMember('a').refused('b', { code: 'removed', message: 'you were removed' })
    expect(cluster.run(5_000, () => cluster.node('a').halted !== undefined)).toBe(true)
    expect(cluster.node('a').halted).toMatchObject({ code: 'removed' })
  })

  it('cannot halt a member with any ID or address', () => {
    const cluster = started()
    const names = fc.oneof(
      fc.string({ minLength: 1 }),
      fc.constantFrom('constructor', '__proto__', 'toString', 'b', 'a'),
    )
    const contacts = fc.oneof(
      fc.string(),
      fc.json(),
      fc.constantFrom(
        '{"v":2,"peerUrls":[]}',
        '{"v":1,"peerUrls":["http://10.0.0.256:1"]}',
        '{"v":1,"peerUrls":["x"]}',
      ),
    )

    fc.assert(
      fc.property(names, contacts, fc.string({ minLength: 1 }), (from, contact, diskId) => {
        expect(greet(cluster, { from, contact, diskId })).not.toBe('no answer')
        expect(cluster.node('a').halted).toBe(undefined)
      }),
      { numRuns: 200 },
    )
    expectAServesWrites(cluster)
  })

  it.each(['constructor', '__proto__', 'toString'])(
    'is refused with the ID %s, which is a property of every object',
    (from) => {
      const cluster = started()

      expect(greet(cluster, { from })).toMatchObject({ code: 'unknown-member' })
      const change = { type: 'addLearner', id: from, contact: emptyContact } as const
      expect(cluster.change('a', change)).toMatchObject({ name: 'Rejected', detail: { code: 'malformed' } })
    },
  )

  it('leaves nothing on disk, however many connect', () => {
    const cluster = started()
    const before = peersFileSize(cluster)
    expect(before).toBeGreaterThan(0)

    for (let i = 0; i < 300; i++) greet(cluster, { from: `x${i}`, diskId: `disk-${i}` })

    expect(peersFileSize(cluster)).toBe(before)
    expectAServesWrites(cluster)
  })

  it('that becomes a member is bound to the disk ID from its handshake', () => {
    const cluster = started()
    greet(cluster, { from: 'd', diskId: 'disk-d' })
    const before = peersFileSize(cluster)

    expect(cluster.change('a', { type: 'addLearner', id: 'd', contact: emptyContact })).toHaveProperty('index')
    cluster.run(1_000)

    expect(peersFileSize(cluster)).toBeGreaterThan(before)
    expect(greet(cluster, { from: 'd', diskId: 'another' })).toMatchObject({ code: 'lost-disk' })
    expect(greet(cluster, { from: 'd', diskId: 'disk-d' })).toBe(undefined)
  })
})
