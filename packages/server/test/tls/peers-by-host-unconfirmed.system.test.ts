import { describe, expect, test } from 'vitest'
import { simpleMembership } from 'synod/internal/core'
import { writeContact } from 'synod/internal/member'
import { askForIntroduction } from 'synod/internal/runtime'
import type { PeerTls } from 'synod/internal/runtime'
import { cluster, expectAccepted, expectRefusal, startPeer } from '../fixtures/tls/peer-transports.ts'
import { connectByHost, localhost, onLocalhost, onOtherHost, tlsByHost } from '../fixtures/tls/peers-by-host.ts'
import { until } from '../fixtures/until.ts'

// Goal: if a certificate names only a host, and the membership does not place its holder there, another member or the
// operator must confirm that host. Method: transports over real sockets. In `connectByHost(tls, known, given?)`, `b`
// dials `a` with these TLS settings, and claims to be on localhost. `known` has the addresses that `a` finds in its
// membership, and `given` those from the operator. `tlsByHost` gives settings with a certificate that names no member.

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

describe('a host that the membership does not confirm', () => {
  test('an unknown peer is refused if nobody confirms its host', async () => {
    await expectRefusal(await connectByHost(tlsByHost(localhost), {}), /no known member has confirmed the address of b/)
  })

  test('an added or moved member is accepted once a known member or the operator confirms its host', async () => {
    const { c } = await startWitness(tlsByHost())

    // `a` does not know b yet, and asks c.
    const added = await connectByHost(tlsByHost(localhost), { c })
    await expectAccepted(added.b)

    // `a` still has b's old address, and asks c.
    const moved = await connectByHost(tlsByHost(localhost), { c, b: onOtherHost })
    await expectAccepted(moved.b)

    // `a` knows nobody, but the operator has configured b's address on it.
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
