import { describe, test } from 'vitest'
import { authority, expectAccepted, expectRefusal } from '../fixtures/tls/peer-transports.ts'
import { connectByHost, localhost, onLocalhost, onOtherHost, tlsByHost } from '../fixtures/tls/peers-by-host.ts'

// Goal: a certificate that names no member lets its holder act only as the member on one of its hosts. Method:
// transports over real sockets.
//
// In `connectByHost(tls, known)`, member b dials member a with these TLS settings, and claims to be on localhost.
// `known` says where b is according to a's membership: `onLocalhost`, or `onOtherHost`, which is 127.0.0.1. For a
// certificate, those two are different hosts.
//
// `tlsByHost(fields)` gives settings whose certificate names no member, and `authority.peer(names, fields)` settings
// whose certificate names these members. With the fields `localhost`, the certificate is valid for that host.

describe('certificates that name hosts and no member, as for etcd', () => {
  test('are accepted for the member on that host', async () => {
    const { b } = await connectByHost(tlsByHost(localhost), { b: onLocalhost })
    await expectAccepted(b)
  })

  test('a certificate that names a member is still judged by that name, and not by its host', async () => {
    const { b } = await connectByHost(authority.peer(['b']), { b: onLocalhost })
    await expectAccepted(b)

    const issuedToC = authority.peer(['c'], localhost)
    await expectRefusal(await connectByHost(issuedToC, { b: onLocalhost }), /issued to member c/)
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
    // The certificate matches b's claim to be on localhost, but a's membership has b on another host.
    const peers = await connectByHost(tlsByHost(localhost), { b: onOtherHost })
    await expectRefusal(peers, /is not valid for 127.0.0.1, where member b is/)
  })
})
