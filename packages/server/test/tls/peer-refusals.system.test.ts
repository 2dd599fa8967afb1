import { connect as connectPlain } from 'node:net'
import { connect } from 'node:tls'
import { describe, expect, test } from 'vitest'
import { writeContact } from 'synod/internal/member'
import { peerTls, TestAuthority } from '../fixtures/certificates.ts'
import {
  authority,
  connectBToA,
  contact,
  expectAccepted,
  expectRefusal,
  startPeer,
  unpublishedName,
  unreachableContact,
} from '../fixtures/tls/peer-transports.ts'
import { until } from '../fixtures/until.ts'

// Goal: the peer port refuses a process without a certificate from the CA, and a certificate lets its holder act only
// as the member that it names. Method: two transports over real sockets, where `b` dials `a` and greets it as member b.
// `a` compares the certificate with b's _contact_: its name and addresses in the membership.
//
// `authority.peer(names, changes?)` gives TLS settings with a certificate for these member names. By default it is
// valid for the host 127.0.0.1, both as a server and as a client.
//
// `connectBToA(tlsOfB, options?)` starts both transports. The membership at `a` lists a, b and c. With `isKnown: false`
// it lacks b. `knownAs` replaces b's contact in that membership, and `claims` the one that `b` sends in its greeting.
// `expectRefusal` checks that no greeting gets through, and that one of the two sides logs the given reason.

describe('a process that is not that member is refused', () => {
  test('another member', async () => {
    const both = await connectBToA(authority.peer(['c']))
    await expectRefusal(both, /\(wrong-certificate\): its certificate was issued to member c, but member b is named b/)
    // The refused side gets the reason itself.
    await until(() => both.b.member.refusals.length > 0)
    expect(both.b.member.refusals[0]).toMatchObject({ code: 'wrong-certificate' })
  })

  test('a client of the cluster', async () => {
    const both = await connectBToA(authority.peer([], { purposes: ['client'] }))
    await expectRefusal(both, /its certificate names no member/)
  })

  test('a process whose host name equals a member name', async () => {
    await expectRefusal(
      await connectBToA(authority.peer([], { hosts: ['127.0.0.1', 'b'] })),
      /its certificate names no member/,
    )
  })

  test('a member of a cluster with another CA', async () => {
    const other = new TestAuthority('another')
    const pair = other.issue({ members: ['b'] })
    // It trusts this cluster's CA, which any process can do.
    await expectRefusal(await connectBToA(peerTls(pair, authority.pem)), /issued by an untrusted CA/)
  })

  test('a member whose certificate has expired', async () => {
    // `to` is the end of the certificate's validity, in days from now.
    await expectRefusal(await connectBToA(authority.peer(['b'], { to: -0.1 })), /its certificate has expired/)
  })

  test('a member whose certificate is valid only for servers', async () => {
    await expectRefusal(
      await connectBToA(authority.peer(['b'], { purposes: ['server'] })),
      /not made for this side of a connection/,
    )
  })

  test('a member that presents no certificate, and one that uses plaintext', async () => {
    // Only `a` is needed here. Two raw sockets play the members.
    const { a } = await connectBToA(undefined)

    const bare = connect({ host: '127.0.0.1', port: a.port, ca: authority.pem })
    bare.on('error', () => undefined)
    const plain = connectPlain(a.port, '127.0.0.1')
    // The beginning of a greeting in the peer protocol.
    plain.write('SYNP\x03\0\0\0\x03\0\0\0')
    plain.on('error', () => undefined)

    const hasLogged = (text: string): boolean => a.logLines.some((message) => message.includes(text))
    await until(() => hasLogged('it presented no certificate') && hasLogged('plaintext'))
    expect(a.member.greetings).toEqual([])
    bare.destroy()
    plain.destroy()
  })

  test('another member that poses as one that has not published its name yet', async () => {
    // The name of b is not known yet, so `a` can check only two things. The certificate must not belong to another
    // known member, and it must be valid for the address with which b was added.
    const nameless = unreachableContact(unpublishedName)
    const pending = { knownAs: nameless, claims: nameless }
    await expectRefusal(await connectBToA(authority.peer(['c']), pending), /issued to member c, whose ID is c, not b/)

    const elsewhere = await connectBToA(authority.peer(['b'], { hosts: ['localhost'] }), pending)
    await expectRefusal(elsewhere, /is not valid for 127.0.0.1, where member b is/)
  })

  test('a process that poses as an initial member, whose name is known from the configuration', async () => {
    // b has not published its name, but `firstNames` has the configured names of the initial members, by ID.
    const tlsOfA = { ...authority.peer(['a']), firstNames: { b: 'b' } }
    const nameless = unreachableContact(unpublishedName)
    const a = await startPeer('a', tlsOfA, { b: nameless })
    // The holder of d's certificate greets `a` as b.
    const b = await startPeer('b', authority.peer(['d']), { a: contact('a', a.port), b: nameless })
    await expectRefusal({ a, b }, /was issued to member d, but member b is named b/)
  })

  test('an unknown peer at an address with a zone, which certificates cannot express', async () => {
    // The zone is the `%eth0` in this IPv6 address. It is ignored, so the rest of the address must match.
    const claims = writeContact({ name: 'b', peerUrls: ['https://[fe80::1%eth0]:1'] })
    const both = await connectBToA(authority.peer(['b'], { hosts: ['fe80::2'] }), { isKnown: false, claims })
    await expectRefusal(both, /is not valid for fe80::1%eth0, where member b is/)

    // A certificate for the same address without the zone is accepted.
    const { b } = await connectBToA(authority.peer(['b'], { hosts: ['fe80::1'] }), { isKnown: false, claims })
    await expectAccepted(b)
  })

  test('an unknown peer whose certificate does not match the name that it claims', async () => {
    const both = await connectBToA(authority.peer(['c']), { isKnown: false })
    await expectRefusal(both, /it claims to be b/)
  })
})
