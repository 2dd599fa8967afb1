import { describe, test } from 'vitest'
import { authority, expectAccepted, expectRefusal } from '../fixtures/tls/peer-transports.ts'
import { connectByHost, localhost, onLocalhost, onOtherHost, tlsByHost } from '../fixtures/tls/peers-by-host.ts'

// Goal: a certificate that names no member lets its holder act only as the member on one of its hosts. Method:
// transports over real sockets. In `connectByHost(tls, known)`, `b` dials `a` with these TLS settings, and claims to be
// on localhost. `known` has the addresses that `a` finds in its membership. `tlsByHost` gives settings with a
// certificate that names no member, and `authority.peer(names)` with one for these members.

describe('certificates that name hosts and no member, as for etcd', () => {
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
})
