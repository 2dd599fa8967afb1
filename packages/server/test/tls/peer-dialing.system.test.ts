import { describe, expect, test } from 'vitest'
import {
  authority,
  contact,
  expectAccepted,
  expectRefusal,
  startPeer,
  unreachableContact,
} from '../fixtures/tls/peer-transports.ts'
import { until } from '../fixtures/until.ts'

// Goal: a member verifies the certificate of the peer that it dials. Method: transports over real sockets.
// `startPeer(id, tls, contacts)` starts one that dials the members in `contacts`, which has their names and addresses.
// `authority.peer(names)` gives TLS settings with a certificate for these member names. `unreachableContact` is for a
// member that only has to be known: nothing listens at its address. `expectRefusal` checks that b's handshake never
// reaches a, and that one of them logs the reason.

describe('the side that dials', () => {
  test('verifies the host', async () => {
    const a = await startPeer('a', authority.peer(['a'], { hosts: ['localhost'] }), { b: unreachableContact('b') })
    // b dials 127.0.0.1, which is not in the certificate.
    const b = await startPeer('b', authority.peer(['b']), { a: contact('a', a.port), b: unreachableContact('b') })
    await expectRefusal({ a, b }, /its certificate was issued for a different host: /)

    // c dials the host name that is in the certificate.
    const c = await startPeer('c', authority.peer(['c']), {
      a: contact('a', a.port, 'localhost'),
      c: unreachableContact('c'),
    })
    await expectAccepted(c)
  })

  test('verifies the member’s name', async () => {
    // a presents a certificate that was issued to member c.
    const a = await startPeer('a', authority.peer(['c']), { b: unreachableContact('b') })
    const b = await startPeer('b', authority.peer(['b']), { a: contact('a', a.port) })
    await expectRefusal({ a, b }, /a different member is at this address: its certificate was issued to member c/)
  })

  test('explains the failure if it has no certificate', async () => {
    const bare = await startPeer('b', undefined, { a: unreachableContact('a') })
    await until(() =>
      bare.logLines.some((message) => message.includes('this member has no certificate (--peer-cert-file)')),
    )
    expect(bare.member.connections).toEqual([])
  })

  test('is refused with an explanation if the other side uses plaintext', async () => {
    const a = await startPeer('a', undefined, {})
    const b = await startPeer('b', authority.peer(['b']), { a: contact('a', a.port) })
    await expectRefusal({ a, b }, /it uses TLS, but this member listens on http:/)
  })
})
