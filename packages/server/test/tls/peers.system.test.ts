import { once } from 'node:events'
import { connect as connectPlain } from 'node:net'
import { connect } from 'node:tls'
import { afterEach, describe, expect, test } from 'vitest'
import { simpleMembership } from 'synod/internal/core'
import type { Hello, Host, Introduction, Refusal } from 'synod/internal/core'
import { writeContact } from 'synod/internal/member'
import { askForIntroduction, GuardedHost, Transport } from 'synod/internal/runtime'
import type { AddressBook, PeerTls } from 'synod/internal/runtime'
import { silent } from '../fixtures/one-node.ts'
import { peerTls, TestAuthority } from '../fixtures/certificates.ts'
import { until } from '../fixtures/until.ts'

// Goal: the peer port refuses a process without a certificate from the CA, and a certificate lets its holder act only
// as the member that it names. Method: two transports over real sockets, with certificates for each case.
//
// A transport _greets_ its peer on each connection, with the ID of the member that it claims to be. A certificate has
// a member's _name_, not its ID. The name and the addresses are in the member's _contact_, which is part of the
// membership. In these tests, the name of a member equals its ID.
//
// `authority.peer(names, changes?)` gives TLS settings with a certificate for those names. By default it is valid for
// the host 127.0.0.1, and for both `purposes`, as a server and as a client.

const cluster = '0123456789abcdef'
const authority = new TestAuthority()
const cleanups: (() => Promise<void>)[] = []

afterEach(async () => {
  for (const cleanup of cleanups.splice(0)) await cleanup()
})

/** Stands in for a member: it accepts every greeting, and records what its transport reports. */
class FakeMember implements Host {
  readonly greetings: Hello[] = []
  readonly refusals: Refusal[] = []
  readonly connections: string[] = []
  readonly frames: string[] = []
  introduction: Introduction | undefined
  alarm(): void {}
  flush(): void {}
  arrived(from: string): void {
    this.frames.push(from)
  }
  greeted(hello: Hello, answer: (refusal: Refusal | undefined) => void): void {
    this.greetings.push(hello)
    answer(undefined)
  }
  refused(_: string, refusal: Refusal): void {
    this.refusals.push(refusal)
  }
  connected(to: string): void {
    this.connections.push(to)
  }
  introduce(): Introduction | undefined {
    return this.introduction
  }
}

interface Peer {
  readonly member: FakeMember
  readonly transport: Transport
  readonly port: number
  /** Warnings, and messages at debug level. */
  readonly logLines: string[]
}

interface StartOptions {
  /** Whether the transport listens with TLS. By default, it does if it has a certificate. */
  readonly secure?: boolean
  readonly handshakeTimeout?: number
  /** The members' addresses according to the operator. */
  readonly given?: AddressBook
}

/** Starts the transport of member `id`. It dials the members in `contacts`, which holds their contacts by ID. */
async function start(
  id: string,
  tls: PeerTls | undefined,
  contacts: Readonly<Record<string, string>>,
  { secure = tls !== undefined, handshakeTimeout = 2000, given = {} }: StartOptions = {},
): Promise<Peer> {
  const member = new FakeMember()
  const logLines: string[] = []
  const record = (message: string): void => void logLines.push(message)

  const host = new GuardedHost(() => undefined)
  host.bind(member)
  const transport = new Transport({
    host,
    log: { ...silent, debug: record, warn: record },
    random: () => 0.5,
    listen: { host: '127.0.0.1', port: 0, secure },
    tls,
    given,
    limits: { backoffMin: 5, backoffMax: 20, handshakeTimeout },
  })

  cleanups.push(async () => transport.close())
  transport.reconfigure(contacts)
  const port = await transport.start({ cluster, id, diskId: `disk-${id}`, protocol: 'raft' })
  return { member, transport, port, logLines }
}

/**
 * Returns a member's contact. The name is '' until the member has published it. The tests give port 1, where nothing
 * listens, to a member that nobody needs to reach.
 */
function contact(name: string, port: number, host = '127.0.0.1'): string {
  return writeContact({ name, peerUrls: [`https://${host}:${port}`] })
}

/**
 * Starts `a` with a valid certificate, and `b` with `tlsOfB`. Then `b` dials `a`.
 * `knownAs` is the contact that `a` has for `b`, or '' if `a` does not know `b`. `claims` is the one that `b` sends.
 */
async function dial(
  tlsOfB: PeerTls | undefined,
  {
    knownAs = contact('b', 1),
    claims = contact('b', 1),
  }: { readonly knownAs?: string | undefined; readonly claims?: string } = {},
): Promise<{ a: Peer; b: Peer }> {
  const known: Record<string, string> = knownAs === '' ? {} : { b: knownAs }
  const a = await start('a', authority.peer(['a']), { a: contact('a', 1), c: contact('c', 1), ...known })
  const b = await start('b', tlsOfB, { a: contact('a', a.port), b: claims })
  return { a, b }
}

/** Waits until the one peer that this one dials has accepted it. */
async function expectWelcome({ member }: Peer): Promise<void> {
  await until(() => member.connections.length > 0, 6000)
  expect(member.connections).toHaveLength(1)
}

/** No greeting gets through, and one of the sides logs the reason. */
async function expectRefusal({ a, b }: { a: Peer; b: Peer }, reason: RegExp): Promise<void> {
  await until(() => [...a.logLines, ...b.logLines].some((message) => reason.test(message)))
  expect(a.member.greetings).toEqual([])
  expect(b.member.connections).toEqual([])
}

describe('a member with its certificate', () => {
  test('is accepted, and receives frames', async () => {
    const { a, b } = await dial(authority.peer(['b']))
    // A member opens three connections to each peer: for urgent messages, entries and snapshots.
    await until(() => b.member.connections.length === 1 && a.member.greetings.length === 3)

    expect(a.member.greetings).toMatchObject([{ from: 'b' }, { from: 'b' }, { from: 'b' }])

    expect(b.transport.send('a', 'urgent', [Uint8Array.of(1)])).toBe(true)
    await until(() => a.member.frames.length === 1)
    expect(a.member.frames).toEqual(['b'])
  })

  test('is accepted with both names in it during a rename', async () => {
    const { b } = await dial(authority.peer(['b2', 'b']))
    await expectWelcome(b)
  })

  test('is identified by the address that it was added with, until it publishes its name', async () => {
    const { b } = await dial(authority.peer(['b']), { knownAs: contact('', 1) })
    await expectWelcome(b)
  })

  test('gets responses although the local membership does not list it yet, because it may be the leader', async () => {
    const { b } = await dial(authority.peer(['b']), { knownAs: '' })
    await expectWelcome(b)
  })

  test('can request the membership', async () => {
    const a = await start('a', authority.peer(['a']), {})
    const membership = simpleMembership(['a'], { a: contact('a', a.port) })
    a.member.introduction = { cluster, protocol: 'raft', decided: 1, membership }
    const address = { host: '127.0.0.1', port: a.port, secure: true }

    expect(await askForIntroduction(address, 2000, authority.peer(['d']))).toMatchObject({ cluster })

    // The request fails with a certificate from another CA, without a certificate, and with one that names no member.
    const stranger = askForIntroduction(address, 2000, new TestAuthority('another').peer(['d']))
    await expect(stranger).rejects.toThrow('its certificate was issued by an untrusted CA')
    await expect(askForIntroduction(address, 2000)).rejects.toThrow('this member has no certificate')
    const client = askForIntroduction(address, 2000, authority.peer([]))
    await expect(client).rejects.toThrow(/closed the connection|ECONNRESET/)
  })
})

describe('a process that is not that member is refused', () => {
  test('another member', async () => {
    const both = await dial(authority.peer(['c']))
    await expectRefusal(both, /\(wrong-certificate\): its certificate was issued to member c, but member b is named b/)
    // The refused side gets the reason itself.
    await until(() => both.b.member.refusals.length > 0)
    expect(both.b.member.refusals[0]).toMatchObject({ code: 'wrong-certificate' })
  })

  test('a client of the cluster', async () => {
    const both = await dial(authority.peer([], { purposes: ['client'] }))
    await expectRefusal(both, /its certificate names no member/)
  })

  test('a process whose host name equals a member name', async () => {
    await expectRefusal(
      await dial(authority.peer([], { hosts: ['127.0.0.1', 'b'] })),
      /its certificate names no member/,
    )
  })

  test('a member of a cluster with another CA', async () => {
    const other = new TestAuthority('another')
    const pair = other.issue({ members: ['b'] })
    // It trusts this cluster's CA, which any process can do.
    await expectRefusal(await dial(peerTls(pair, authority.pem)), /issued by an untrusted CA/)
  })

  test('a member whose certificate has expired, or is valid only for servers', async () => {
    // `to` is the end of the certificate's validity, in days from now.
    await expectRefusal(await dial(authority.peer(['b'], { to: -0.1 })), /its certificate has expired/)
    await expectRefusal(
      await dial(authority.peer(['b'], { purposes: ['server'] })),
      /not made for this side of a connection/,
    )
  })

  test('a member that presents no certificate, and one that uses plaintext', async () => {
    // Only `a` is needed here. Two raw sockets play the members.
    const { a } = await dial(undefined)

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
    const pending = { knownAs: contact('', 1), claims: contact('', 1) }
    await expectRefusal(await dial(authority.peer(['c']), pending), /issued to member c, whose ID is c, not b/)

    const elsewhere = await dial(authority.peer(['b'], { hosts: ['localhost'] }), pending)
    await expectRefusal(elsewhere, /is not valid for 127.0.0.1, where member b is/)
  })

  test("another member that uses an initial member's configured name", async () => {
    // b has not published its name, but `firstNames` has the configured names of the initial members, by ID.
    const names = { ...authority.peer(['a']), firstNames: { b: 'b' } }
    const a = await start('a', names, { b: contact('', 1) })
    const b = await start('b', authority.peer(['d']), { a: contact('a', a.port), b: contact('', 1) })
    await expectRefusal({ a, b }, /was issued to member d, but member b is named b/)
  })

  test('an unknown peer at an address with a zone, which certificates cannot express', async () => {
    const claims = writeContact({ name: 'b', peerUrls: ['https://[fe80::1%eth0]:1'] })
    const both = await dial(authority.peer(['b'], { hosts: ['fe80::2'] }), { knownAs: '', claims })
    await expectRefusal(both, /is not valid for fe80::1%eth0, where member b is/)

    const { b } = await dial(authority.peer(['b'], { hosts: ['fe80::1'] }), { knownAs: '', claims })
    await expectWelcome(b)
  })

  test('an unknown peer whose certificate does not match the name that it claims', async () => {
    const both = await dial(authority.peer(['c']), { knownAs: '' })
    await expectRefusal(both, /it claims to be b/)
  })
})

describe('certificates that name hosts and no member, as for etcd', () => {
  /** TLS settings with a certificate that names no member, for a side that accepts such certificates. */
  const byHost = (changes: Parameters<TestAuthority['issue']>[0] = {}): PeerTls => ({
    ...authority.peer([], changes),
    identifiesByHost: true,
  })
  const localhost = { hosts: ['localhost'] }
  const onLocalhost = contact('b', 1, 'localhost')

  /** `b` connects to `a`, and claims to be on localhost. `known` has the contacts that `a` has for other members. */
  async function connectByHost(
    tlsOfB: PeerTls,
    known: Readonly<Record<string, string>>,
    given: AddressBook = {},
  ): Promise<{ a: Peer; b: Peer }> {
    const a = await start('a', byHost(), { a: contact('a', 1), ...known }, { handshakeTimeout: 20_000, given })
    const b = await start('b', { ...tlsOfB, identifiesByHost: true }, { a: contact('a', a.port), b: onLocalhost })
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
    const { member, port } = await start('c', tls, {})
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

  test('are accepted for the member on that host, beside certificates with names', async () => {
    await expectWelcome((await connectByHost(byHost(localhost), { b: onLocalhost })).b)
    await expectWelcome((await connectByHost(authority.peer(['b']), { b: onLocalhost })).b)

    await expectRefusal(await connectByHost(authority.peer(['c'], localhost), { b: onLocalhost }), /issued to member c/)
  })

  test('a client certificate is refused, even if it names the host of a member', async () => {
    const client = byHost({ ...localhost, purposes: ['client'] })
    await expectRefusal(await connectByHost(client, { b: onLocalhost }), /is not a peer certificate/)

    // `name` is the certificate's common name, which does not count as a host.
    const hostless = byHost({ name: 'localhost', hosts: [] })
    await expectRefusal(await connectByHost(hostless, { b: onLocalhost }), /names neither a member nor a host/)
  })

  test('a certificate for another host is refused, whatever address the peer claims', async () => {
    const both = await connectByHost(byHost(localhost), { b: contact('b', 1) })
    await expectRefusal(both, /is not valid for 127.0.0.1, where member b is/)
    await expectRefusal(await connectByHost(byHost(localhost), {}), /no known member has confirmed the address of b/)
  })

  test('an added or moved member is accepted once a known member or the operator confirms its host', async () => {
    const { c } = await startWitness(byHost())
    await expectWelcome((await connectByHost(byHost(localhost), { c })).b)
    await expectWelcome((await connectByHost(byHost(localhost), { c, b: contact('b', 1) })).b)
    await expectWelcome((await connectByHost(byHost(localhost), {}, { b: ['https://localhost:1'] })).b)
  })

  test('the common name does not identify the host of a member that is asked', async () => {
    const { port } = await start('c', byHost({ name: 'localhost' }), {})
    const asked = askForIntroduction({ host: 'localhost', port, secure: true }, 20_000, byHost())
    await expect(asked).rejects.toThrow('issued for a different host')
  })

  test('a member of another cluster, or one in plaintext, cannot confirm a host', async () => {
    const foreign = await startWitness(byHost(), 'fedcba9876543210')
    const plain = await startWitness(undefined)
    const both = await connectByHost(byHost(localhost), { c: foreign.c, d: plain.c })
    // Once `a` asks a second time, it has seen the first response, and has refused b nevertheless.
    await until(() => foreign.asked() >= 2, 20_000)
    await expectRefusal(both, /no known member has confirmed/)
    expect(plain.asked()).toBe(0)
  })
})

describe('the side that dials', () => {
  test('verifies the host', async () => {
    const a = await start('a', authority.peer(['a'], { hosts: ['localhost'] }), { b: contact('b', 1) })
    const b = await start('b', authority.peer(['b']), { a: contact('a', a.port), b: contact('b', 1) })
    await expectRefusal({ a, b }, /its certificate was issued for a different host: /)

    // With the host name in the certificate, the connection succeeds.
    const again = await start('c', authority.peer(['c']), { a: contact('a', a.port, 'localhost'), c: contact('c', 1) })
    await expectWelcome(again)
  })

  test('verifies the member’s name', async () => {
    const a = await start('a', authority.peer(['c']), { b: contact('b', 1) })
    const b = await start('b', authority.peer(['b']), { a: contact('a', a.port) })
    await expectRefusal({ a, b }, /a different member is at this address: its certificate was issued to member c/)
  })

  test('explains the failure if it has no certificate, or the other side uses plaintext', async () => {
    const bare = await start('b', undefined, { a: contact('a', 1) })
    await until(() =>
      bare.logLines.some((message) => message.includes('this member has no certificate (--peer-cert-file)')),
    )

    const a = await start('a', undefined, {})
    const b = await start('b', authority.peer(['b']), { a: contact('a', a.port) })
    await expectRefusal({ a, b }, /it uses TLS, but this member listens on http:/)
  })
})

test('a member that has certificates but still listens in plaintext accepts peers that have none yet', async () => {
  const a = await start('a', authority.peer(['a']), { b: contact('b', 1) }, { secure: false })
  const plain = writeContact({ name: 'a', peerUrls: [`http://127.0.0.1:${a.port}`] })
  const b = await start('b', undefined, { a: plain, b: contact('b', 1) })
  await expectWelcome(b)
})

test('unfinished handshakes block neither a member nor closing the port', async () => {
  const a = await start('a', authority.peer(['a']), { b: contact('b', 1) }, { handshakeTimeout: 600_000 })
  const idle = await Promise.all(
    Array.from({ length: 40 }, async () => {
      const socket = connectPlain(a.port, '127.0.0.1')
      socket.on('error', () => undefined)
      await once(socket, 'connect')
      return socket
    }),
  )

  const b = await start('b', authority.peer(['b']), { a: contact('a', a.port), b: contact('b', 1) })
  await expectWelcome(b)

  // A transport allows 32 unfinished handshakes, so it has closed at least the oldest 8 of the 40.
  await until(() => idle.filter((socket) => socket.destroyed || socket.closed || socket.readableEnded).length >= 8)
  const held = idle.filter((socket) => !(socket.destroyed || socket.closed || socket.readableEnded))
  expect(held.length).toBeGreaterThan(0)

  // The handshake timeout is longer than this test's timeout. So `close` returns in time only if it closes the
  // remaining sockets itself.
  await b.transport.close()
  await a.transport.close()
})
