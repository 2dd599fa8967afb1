import { once } from 'node:events'
import { connect as connectPlain } from 'node:net'
import { describe, expect, test } from 'vitest'
import { simpleMembership } from 'synod/internal/core'
import { writeContact } from 'synod/internal/member'
import { askForIntroduction } from 'synod/internal/runtime'
import type { PeerTls } from 'synod/internal/runtime'
import { TestAuthority } from '../fixtures/certificates.ts'
import {
  authority,
  cluster,
  connectBToA,
  contact,
  expectAccepted,
  startPeer,
  unpublishedName,
  unreachableContact,
} from '../fixtures/tls/peer-transports.ts'
import { until } from '../fixtures/until.ts'

// Goal: the peer port accepts a member that has its own certificate. Method: transports over real sockets, where `b`
// dials `a` and greets it with its member ID. `a` compares the certificate with b's _contact_: its name and addresses in
// the membership. `authority.peer(names)` gives TLS settings with a certificate for these member names.

describe('a member with its certificate', () => {
  test('is accepted, and receives frames', async () => {
    const { a, b } = await connectBToA(authority.peer(['b']))
    // A member opens three connections to each peer: for urgent messages, entries and snapshots.
    await until(() => b.member.connections.length === 1 && a.member.greetings.length === 3)

    expect(a.member.greetings).toMatchObject([{ from: 'b' }, { from: 'b' }, { from: 'b' }])

    expect(b.transport.send('a', 'urgent', [Uint8Array.of(1)])).toBe(true)
    await until(() => a.member.frameSenders.length === 1)
    expect(a.member.frameSenders).toEqual(['b'])
  })

  test('is accepted with both names in it during a rename', async () => {
    const { b } = await connectBToA(authority.peer(['b2', 'b']))
    await expectAccepted(b)
  })

  test('is identified by the address that it was added with, until it publishes its name', async () => {
    const { b } = await connectBToA(authority.peer(['b']), { knownAs: unreachableContact(unpublishedName) })
    await expectAccepted(b)
  })

  test('gets responses although the local membership does not list it yet, because it may be the leader', async () => {
    const { b } = await connectBToA(authority.peer(['b']), { isKnown: false })
    await expectAccepted(b)
  })

  test('can request the membership', async () => {
    const a = await startPeer('a', authority.peer(['a']), {})
    const membership = simpleMembership(['a'], { a: contact('a', a.port) })
    a.member.introduction = { cluster, protocol: 'raft', decided: 1, membership }
    const address = { host: '127.0.0.1', port: a.port, secure: true }
    const requestMembership = async (tls?: PeerTls): Promise<unknown> => askForIntroduction(address, 2000, tls)

    expect(await requestMembership(authority.peer(['d']))).toMatchObject({ cluster })

    // The request fails with a certificate from another CA, without a certificate, and with one that names no member.
    const stranger = requestMembership(new TestAuthority('another').peer(['d']))
    await expect(stranger).rejects.toThrow('its certificate was issued by an untrusted CA')
    await expect(requestMembership()).rejects.toThrow('this member has no certificate')
    const client = requestMembership(authority.peer([]))
    await expect(client).rejects.toThrow(/closed the connection|ECONNRESET/)
  })
})

test('a member that has certificates but still listens in plaintext accepts peers that have none yet', async () => {
  const a = await startPeer('a', authority.peer(['a']), { b: unreachableContact('b') }, { secure: false })
  const plain = writeContact({ name: 'a', peerUrls: [`http://127.0.0.1:${a.port}`] })
  const b = await startPeer('b', undefined, { a: plain, b: unreachableContact('b') })
  await expectAccepted(b)
})

test('unfinished handshakes block neither a member nor closing the port', async () => {
  const a = await startPeer('a', authority.peer(['a']), { b: unreachableContact('b') }, { handshakeTimeout: 600_000 })
  const unfinishedHandshakesMax = 32
  const idle = await Promise.all(
    Array.from({ length: 40 }, async () => {
      const socket = connectPlain(a.port, '127.0.0.1')
      socket.on('error', () => undefined)
      await once(socket, 'connect')
      return socket
    }),
  )

  const b = await startPeer('b', authority.peer(['b']), { a: contact('a', a.port), b: unreachableContact('b') })
  await expectAccepted(b)

  // The transport has closed the oldest connections to stay within its limit, and still holds others.
  const countClosed = (): number =>
    idle.filter((socket) => socket.destroyed || socket.closed || socket.readableEnded).length
  await until(() => countClosed() >= idle.length - unfinishedHandshakesMax)
  expect(countClosed()).toBeLessThan(idle.length)

  // The handshake timeout is longer than this test's timeout. So `close` returns in time only if it closes the
  // remaining sockets itself.
  await b.transport.close()
  await a.transport.close()
})
