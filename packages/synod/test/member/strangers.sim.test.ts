import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { Hello, Refusal } from '../../src/core/index.ts'
import { addressIn, writeContact } from '../../src/member/index.ts'
import { TallyCluster as Cluster } from '../fixtures/member/tally-cluster.ts'

// Goal: a member accepts any process that connects, since its own membership may be stale, but a non-member cannot harm
// it. Method: handshakes and refusals from such processes, with values that no member would send.
//
// The members of a `TallyCluster` replicate a list of numbers. `puts(from, to, at?)` appends a range of them, by
// default at the leader, and throws if one is not acknowledged. `change(id, change)` requests a membership change.
// `run(ms, until?)` advances the simulated time, and returns whether `until` became true.
//
// `present(id)` returns a running member, and the tests play its network. `greeted` hands the member a handshake, whose
// `contact` is a JSON text with the sender's addresses. `refused(from, refusal)` tells the member that the process
// `from` has refused the member's own handshake.

/** A valid contact without any address. */
const emptyContact = '{"v":1}'

/** Returns a's response to a handshake, by default from the unknown process x. Undefined means that it is accepted. */
function greet(cluster: Cluster, hello: Partial<Hello>): Refusal | undefined | 'no answer' {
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
  cluster.present('a').greeted(complete, (refusal) => (answer = refusal))
  cluster.run(100)
  return answer
}

function started(): Cluster {
  const cluster = new Cluster()
  cluster.startAll()
  cluster.puts(1, 3)
  return cluster
}

function expectAServesWrites(cluster: Cluster): void {
  cluster.puts(4, 5, () => 'a')
}

/** Returns the size of a's file `peers`, in which it records the disk IDs of its peers. */
function peersFileSize(cluster: Cluster): number {
  return cluster.node('a').disk.files.get('peers')?.bytes.length ?? 0
}

describe('a non-member', () => {
  it('cannot convince a member that it was removed or has lost its disk, but a peer can', () => {
    const cluster = started()
    expect(greet(cluster, { contact: writeContact({ peerUrls: ['http://127.0.0.1:9'] }) })).toBe(undefined)

    for (const code of ['removed', 'lost-disk'] as const) {
      cluster.present('a').refused('x', { code, message: 'you are not wanted' })
      cluster.run(5_000)
      expect(cluster.node('a').halted).toBe(undefined)

      // The refusal must have no effect after a restart either.
      cluster.kill('a')
      cluster.start('a')
      cluster.run(1_000)
    }
    expectAServesWrites(cluster)

    cluster.present('a').refused('b', { code: 'removed', message: 'you were removed' })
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

describe('an address', () => {
  it.each([
    'http://10.0.0.256:2380',
    'http://10.0.0:2380',
    'http://a..b:1',
    'http://a:99999',
    'http://a',
    'ftp://a:1',
    'http://a:1/x',
    'http://u@a:1',
    'a:1',
  ])('%s is invalid, and no member can be added with it', (url) => {
    expect(addressIn(url)).toBe(undefined)
    const cluster = started()
    const contact = writeContact({ peerUrls: [url] })
    expect(cluster.change('a', { type: 'addVoter', id: 'd', contact })).toMatchObject({ detail: { code: 'malformed' } })
  })

  it.each([
    ['http://10.0.0.255:2380', { host: '10.0.0.255', port: 2380, secure: false }],
    ['http://[::1]:1', { host: '::1', port: 1, secure: false }],
    ['http://[fe80::1%eth0]:1', { host: 'fe80::1%eth0', port: 1, secure: false }],
    ['http://etcd-0.etcd.default.svc:2380', { host: 'etcd-0.etcd.default.svc', port: 2380, secure: false }],
    ['http://my_host:0', { host: 'my_host', port: 0, secure: false }],
    ['https://my_host:0', { host: 'my_host', port: 0, secure: true }],
  ])('%s is valid', (url, address) => expect(addressIn(url)).toEqual(address))
})
