import { describe, expect, test } from 'vitest'
import { simpleMembership } from 'synod/internal/core'
import { writeContact } from 'synod/internal/member'
import { askForIntroduction } from 'synod/internal/runtime'
import type { AddressBook, PeerTls } from 'synod/internal/runtime'
import type { TestAuthority } from '../fixtures/certificates.ts'
import {
  authority,
  cluster,
  contact,
  expectAccepted,
  expectRefusal,
  startPeer,
  unreachableContact,
  type Peer,
} from '../fixtures/tls/peer-transports.ts'
import { until } from '../fixtures/until.ts'

// Goal: a certificate that names no member lets its holder act only as the member on one of its hosts. Method:
// transports over real sockets, where `b` dials `a`. A _contact_ is a member's name and addresses in the membership.
// `authority.peer(names, changes?)` gives TLS settings with a certificate for these member names, by default for the
// host 127.0.0.1.

describe('certificates that name hosts and no member, as for etcd', () => {
  /** TLS settings with a certificate that names no member, for a side that accepts such certificates. */
  const tlsByHost = (changes: Parameters<TestAuthority['issue']>[0] = {}): PeerTls => ({
    ...authority.peer([], changes),
    identifiesByHost: true,
  })
  const localhost = { hosts: ['localhost'] }
  const onLocalhost = unreachableContact('b', 'localhost')
  /** Certificates treat 127.0.0.1 and localhost as different hosts. */
  const onOtherHost = unreachableContact('b', '127.0.0.1')

  /**
   * `b` connects to `a`, and claims to be on localhost. `known` has the contacts that `a` has for other members, and
   * `given` the addresses that the operator has configured on `a`.
   */
  async function connectByHost(
    tlsOfB: PeerTls,
    known: Readonly<Record<string, string>>,
    given: AddressBook = {},
  ): Promise<{ a: Peer; b: Peer }> {
    const a = await startPeer(
      'a',
      tlsByHost(),
      { a: unreachableContact('a'), ...known },
      { handshakeTimeout: 20_000, given },
    )
    const b = await startPeer('b', { ...tlsOfB, identifiesByHost: true }, { a: contact('a', a.port), b: onLocalhost })
    return { a, b }
  }

  /**
   * If `a` has no matching address for a peer, it asks the members that it knows. This starts such a member, `c`, which
   * reports that `b` is on localhost. Returns the contact of `c`, and how often `c` was asked.
   */
  async function startWitness(
    tls: PeerTls | undefined,
    ofCluster = cluster,
  ): Promise<{ c: string; asked: () => number }> {
    const { member, port } = await startPeer('c', tls, {})
    let asked = 0
    member.introduce = () => {
      asked++
      return {
        cluster: ofCluster,
        protocol: 'raft',
        decided: 1,
        membership: simpleMembership(['b'], { b: onLocalhost }),
      }
    }
    const c = writeContact({ name: 'c', peerUrls: [`${tls === undefined ? 'http' : 'https'}://127.0.0.1:${port}`] })
    return { c, asked: () => asked }
  }

  test('are accepted for the member on that host', async () => {
    const { b } = await connectByHost(tlsByHost(localhost), { b: onLocalhost })
    await expectAccepted(b)
  })

  test('a certificate that names a member is still judged by that name, and not by its host', async () => {
    const { b } = await connectByHost(authority.peer(['b']), { b: onLocalhost })
    await expectAccepted(b)

    await expectRefusal(await connectByHost(authority.peer(['c'], localhost), { b: onLocalhost }), /issued to member c/)
  })

  test('a client certificate is refused, even if it names the host of a member', async () => {
    const client = tlsByHost({ ...localhost, purposes: ['client'] })
    await expectRefusal(await connectByHost(client, { b: onLocalhost }), /is not a peer certificate/)
  })

  test('a certificate that has the host only as its common name is refused', async () => {
    const hostless = tlsByHost({ name: 'localhost', hosts: [] })
    await expectRefusal(await connectByHost(hostless, { b: onLocalhost }), /names neither a member nor a host/)
  })

  test('a certificate for another host is refused, whatever address the peer claims', async () => {
    const both = await connectByHost(tlsByHost(localhost), { b: onOtherHost })
    await expectRefusal(both, /is not valid for 127.0.0.1, where member b is/)
  })

  test('an unknown peer is refused if nobody confirms its host', async () => {
    await expectRefusal(await connectByHost(tlsByHost(localhost), {}), /no known member has confirmed the address of b/)
  })

  test('an added or moved member is accepted once a known member or the operator confirms its host', async () => {
    const { c } = await startWitness(tlsByHost())

    const added = await connectByHost(tlsByHost(localhost), { c })
    await expectAccepted(added.b)

    const moved = await connectByHost(tlsByHost(localhost), { c, b: onOtherHost })
    await expectAccepted(moved.b)

    const givenByOperator = await connectByHost(tlsByHost(localhost), {}, { b: ['https://localhost:1'] })
    await expectAccepted(givenByOperator.b)
  })

  test('a member that is asked for the membership is not trusted if only its common name matches its host', async () => {
    const { port } = await startPeer('c', tlsByHost({ name: 'localhost' }), {})
    const asked = askForIntroduction({ host: 'localhost', port, secure: true }, 20_000, tlsByHost())
    await expect(asked).rejects.toThrow('issued for a different host')
  })

  test('a member of another cluster, or one in plaintext, cannot confirm a host', async () => {
    const foreign = await startWitness(tlsByHost(), 'fedcba9876543210')
    const plain = await startWitness(undefined)
    const both = await connectByHost(tlsByHost(localhost), { c: foreign.c, d: plain.c })
    // Once `a` asks a second time, it has seen the first response, and has refused b nevertheless.
    await until(() => foreign.asked() >= 2, 20_000)
    await expectRefusal(both, /no known member has confirmed/)
    expect(plain.asked()).toBe(0)
  })
})
