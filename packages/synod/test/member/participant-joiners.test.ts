import { expect, test } from 'vitest'
import { present, type NodeId, type Ports, type Refusal } from '../../src/core/index.ts'
import { writeContact } from '../../src/member/index.ts'
import { DirectoryAdmission, Joiners, Participant, signerFeature } from '../../src/participant/index.ts'
import { defaultPaxosOptions, Paxos, paxosCodec, type Durable, type Message } from '../../src/protocols/paxos/index.ts'
import { World } from '../../src/simulator/index.ts'

// A `Participant` runs one protocol on a node. Its group has fixed members, and may admit further nodes, the _joiners_.
// A joiner is a _signer_ if it signs blocks or votes.
//
// Goal: a member's rules for joiners hold even for handshakes that a correct joiner would not send, and for joiners
// that vanish. Method: the test passes handshakes directly to the simulated member a. Its protocol plays no part.

const contacts = { a: '', b: '' }

type GreetingResponse = 'accepted' | Refusal | 'no response'

/** The members a and b, each of which admits at most one joiner. */
class Members {
  readonly world: World<Participant<Paxos, Message, Durable>>
  /** The protocol's list of nodes. A joiner is in it while it is connected. */
  readonly nodes = ['a', 'b']
  /** The part of member a that keeps track of its joiners. */
  joiners: Joiners | undefined

  constructor(started: readonly NodeId[] = ['a', 'b']) {
    this.world = new World({ seed: 1, nodes: ['a', 'b'], member: (...given) => this.participant(...given) })
    for (const id of started) this.world.start(id)
    this.world.run(1000)
  }

  private participant(id: NodeId, ports: Ports, diskId: string): Participant<Paxos, Message, Durable> {
    const ignore = (): undefined => undefined
    const joiners = new Joiners({
      ports,
      contacts: () => contacts,
      nodes: this.nodes,
      max: 1,
      urlProblem: ignore,
      left: ignore,
    })
    if (id === 'a') this.joiners = joiners

    // The admission decides which handshakes to accept.
    const identity = { cluster: 'participants', self: id, diskId, protocol: paxosCodec.protocol }
    const admission = new DirectoryAdmission({
      ports,
      contacts,
      identity,
      joiners,
      role: 'member',
      isOpen: () => true,
      failed: (error) => ports.halt({ code: 'disk', message: error.message }),
    })
    return new Participant<Paxos, Message, Durable>({
      id,
      ports,
      contacts,
      admission,
      make: (env) => new Paxos(env, ['a', 'b'], defaultPaxosOptions),
      codec: paxosCodec,
      observer: {},
      segmentBytes: 64 * 1024,
    })
  }

  get a(): Participant<Paxos, Message, Durable> {
    return present(this.world.node('a').member, 'a is running')
  }

  /**
   * Returns a's response to a handshake from the ID `from`. `name` is the name in the joiner's contact details, which a
   * real transport checks against the joiner's certificate.
   */
  greet(from: NodeId, { name = from, features = [] as string[] } = {}): GreetingResponse {
    const contact = writeContact({ name, peerUrls: ['http://127.0.0.1:7005'], features })
    const hello = { cluster: 'participants', from, to: 'a', diskId: 'disk', protocol: paxosCodec.protocol, contact }
    let response: GreetingResponse = 'no response'
    this.a.greeted(hello, (refusal) => (response = refusal === undefined ? 'accepted' : refusal))
    this.world.run(100)
    return response
  }
}

test('a joiner cannot use an ID other than the name that its certificate is checked for', () => {
  const members = new Members()

  expect(members.greet('e', { name: 'f' })).toMatchObject({ code: 'unknown-member' })
  expect(members.nodes).toEqual(['a', 'b'])
})

test('a member that is not admitted itself admits no joiner', () => {
  // A member is admitted once it has met all other members, and b is never started.
  const members = new Members(['a'])

  expect(members.greet('e')).toMatchObject({ code: 'busy' })
})

test('a joiner cannot stop a member by refusing it', () => {
  const members = new Members()
  members.greet('e')

  // The joiner claims that a has lost its disk. From another member, that refusal would stop a.
  members.a.refused('e', { code: 'lost-disk', message: 'member a is registered with another disk' })

  expect(members.a.phase).toBe('running')
})

test('the number of registered signers is limited, also after they have left', () => {
  const members = new Members()
  const signer = { features: [signerFeature] }

  // The signer e takes the only place. It stays registered although it leaves, and although a restarts.
  expect(members.greet('e', signer)).toBe('accepted')
  members.a.disconnected('e')

  members.world.kill('a')
  members.world.start('a')
  members.world.run(1000)

  expect(members.greet('f', signer)).toMatchObject({ message: expect.stringContaining('limit of 1 signers') })
  expect(members.greet('e', signer)).toBe('accepted')
})

test('a joiner stays while bytes arrive from it, and loses its place once it is silent', () => {
  const members = new Members()
  members.greet('e')

  // The callback returns the total bytes received from the joiner. That total grows at each of the first 20 ticks.
  for (let tick = 1; tick <= 20; tick++) members.joiners?.tick(() => tick)
  expect(members.nodes).toEqual(['a', 'b', 'e'])

  // Now the total stays the same. A joiner is removed after ten silent ticks.
  for (let tick = 1; tick <= 10; tick++) members.joiners?.tick(() => 20)
  expect(members.nodes).toEqual(['a', 'b'])
})
