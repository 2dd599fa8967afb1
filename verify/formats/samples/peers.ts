import {
  beginFrame,
  crc32,
  encodeUtf8,
  formatVersions,
  openFrame,
  sealFrame,
  Writer,
} from '../../../packages/synod/src/core/index.ts'
import type { Channel, MembershipChange, Reader, Refusal } from '../../../packages/synod/src/core/index.ts'
import { readContact, writeContact } from '../../../packages/synod/src/member/membership/contact.ts'
import type { ChangeRefusal } from '../../../packages/synod/src/member/membership/membership-changes-codec.ts'
import {
  readPeerMessage,
  writePeerMessage,
  type PeerMessage,
} from '../../../packages/synod/src/member/base/peer-messages.ts'
import { FrameBatch } from '../../../packages/synod/src/runtime/transport/frame-batch.ts'
import { FrameReader } from '../../../packages/synod/src/runtime/transport/frames.ts'
import * as handshake from '../../../packages/synod/src/runtime/transport/handshake.ts'
import { encodeIntroduction, readIntroduction } from '../../../packages/synod/src/runtime/transport/introduction.ts'
import { codecSamples, valuesOf, versionAt, type Format, type Sample } from '../format.ts'
import { logSummary, command, membership } from '../values.ts'

const changes = valuesOf<MembershipChange>({
  addVoter: [{ id: 'd', contact: 'there' }],
  addLearner: [{ id: 'e', contact: 'there' }],
  promote: [{ id: 'e' }, { id: 'e', contact: 'there' }],
  demote: [{ id: 'b' }],
  remove: [{ id: 'c' }],
  update: [{ id: 'a', contact: 'here' }],
}).map(([, change]) => change)

/** A list of all members of a union, which the compiler checks. */
function all<Name extends string>(names: Record<Name, true>): Name[] {
  return Object.keys(names) as Name[]
}

const otherChangeRefusals = all<Exclude<ChangeRefusal['code'], 'not-leader'>>({
  pending: true,
  'too-early': true,
  'unknown-member': true,
  exists: true,
  'not-learner': true,
  'not-caught-up': true,
  'loses-quorum': true,
  'no-voters': true,
  'too-many-learners': true,
  'lost-disk': true,
  malformed: true,
})

/** A stub engine whose messages are strings. */
const engine = {
  message: (message: string, out: Writer) => out.text(message),
  readMessage: (input: Reader) => input.text(),
}

const watermark = { diskId: 'disk-b', epoch: 5, run: 0xfedcba98, position: 2 ** 33 }

const messages = codecSamples<PeerMessage<string>>(
  'message',
  {
    protocol: [{ message: 'of the engine' }],
    forward: [{ term: 7, lowest: 4, command }],
    refused: [
      { term: 7, sequence: 5, reason: 'overloaded' },
      { term: 7, sequence: 5, reason: 'no-space' },
    ],
    full: [{}],
    read: [{ term: 7, id: 9 }],
    readable: [{ id: 9, index: 41 }],
    unreadable: [{ id: 9 }],
    fetch: [{ index: 40, term: 3, offset: 512 }],
    chunk: [{ index: 40, term: 3, offset: 512, total: 517, bytes: encodeUtf8('chunk') }],
    gone: [{ index: 40, term: 3 }],
    change: [{ term: 7, id: 2, changes }],
    changing: [{ id: 2, index: 42 }],
    unchanged: [
      { id: 2, code: 'not-leader', message: 'why' },
      ...otherChangeRefusals.map((code) => ({ id: 2, code, message: 'why' })),
    ],
    leaseQuery: [
      { term: 7, id: 9, query: { lease: 0x1_0000_0002n, renews: true, followsRead: false } },
      { term: 7, id: 9, query: { lease: -2n, renews: false, followsRead: true } },
    ],
    leaseTime: [
      { id: 9, seconds: 60 },
      { id: 9, seconds: undefined },
    ],
    leaseRenewal: [
      { term: 7, id: 9, lease: -2n, confirms: true, credentials: { user: 'ada', revision: 4, session: undefined } },
      {
        term: 7,
        id: 9,
        lease: 5n,
        confirms: false,
        credentials: { user: undefined, revision: undefined, session: 'h' },
      },
    ],
    historyQuery: [{ term: 1_000_000_000, decided: 40 }],
    historyEntry: [{ index: 40, term: 3 }],
    leaseRenewed: [
      { id: 9, response: 60 },
      { id: 9, response: 'declined' },
      { id: 9, response: 'no-user' },
      { id: 9, response: 'invalid-token' },
      { id: 9, response: 'permission-denied' },
    ],
    watermark: [{ watermark }],
    confirmingRead: [{ term: 3, id: 2 ** 40 }],
    taken: [{ term: 3, sequence: 2 ** 40 }],
    syncTime: [{ current: 300, usual: 2500 }],
    signOfLife: [{ term: 3, round: 2 ** 40 }],
    logReport: [{ isRepairing: true, lastIndex: 9, decided: 7, decidedTerm: 3, voters: ['a', 'b'] }],
    logEnd: [{ index: 9, term: 3, newestTerm: 4 }],
    logSummary: [{ summary: logSummary }],
    restoreReport: [{ name: '2027-01-01', progress: 'recovered' }],
    hosted: [{ bytes: Uint8Array.of(1, 2, 3) }],
    healthQuery: [{ survey: 2 ** 40 }],
    healthReport: [
      {
        report: {
          survey: 0,
          condition: 'healthy',
          applied: 9,
          sizeBytes: 2 ** 33,
          silent: [],
          candidacy: { priority: 0, declines: true, wasAskedToTransfer: false },
        },
      },
      {
        report: {
          survey: undefined,
          condition: 'stopping',
          applied: 9,
          sizeBytes: undefined,
          silent: ['c'],
          candidacy: { priority: 1000, declines: false, wasAskedToTransfer: true },
        },
      },
    ],
  },
  (message, out) => writePeerMessage(message, engine, out),
  (input) => readPeerMessage(input, engine),
)

/** Includes the length prefix that a frame has on a connection. */
const frame: Sample = {
  name: 'frame',
  value: command,
  isMessage: true,
  encode() {
    const out = new Writer()
    beginFrame(out)
    out.command(command)

    const batch = new FrameBatch()
    batch.add(sealFrame(out, crc32), out.length + out.payloadLength)
    return batch.gathered()
  },
  decode(bytes) {
    let found: unknown
    new FrameReader().push(bytes, (whole) => (found = openFrame(whole, crc32).command()))
    return found
  },
}

const hello = { cluster: '00000000000000c1', from: 'a', to: 'b', diskId: 'disk-a', protocol: 'raft', contact: 'here' }

function greeting(name: string, value: handshake.Greeting): Sample {
  return {
    name: `greeting ${name}`,
    value,
    isMessage: true,
    encode: () => handshake.encodeGreeting(value),
    decode(bytes) {
      const head = handshake.readGreetingHead(bytes)
      return head === undefined || bytes.length < head.length ? undefined : handshake.readGreeting(bytes, head)
    },
  }
}

function answer(name: string, value: handshake.Answer): Sample {
  return {
    name: `answer ${name}`,
    value,
    isMessage: true,
    encode: () => handshake.encodeAnswer(value),
    decode: (bytes) => handshake.readAnswer(bytes)?.answer,
  }
}

const versions = { lowest: 3, highest: 4 }
const handshakes = [
  ...all<Channel>({ urgent: true, bulk: true, snapshot: true }).map((channel) =>
    greeting(channel, { versions, hello, channel, process: 'p1' }),
  ),
  greeting('without a process', { versions, hello, channel: 'urgent' }),
  greeting('with a release', { versions, hello, channel: 'urgent', process: 'p1', release: '0.6.0' }),
  greeting('with a watermark', {
    versions,
    hello: { ...hello, lastSeen: watermark },
    channel: 'urgent',
    process: 'p1',
  }),
  greeting('with peer URLs', {
    versions,
    hello: { ...hello, lastSeen: watermark, peerUrls: ['http://a:2380'] },
    channel: 'urgent',
    process: 'p1',
  }),
  greeting('with a log summary', {
    versions,
    hello: { ...hello, lastSeen: watermark, peerUrls: ['http://a:2380'], logSummary },
    channel: 'urgent',
    process: 'p1',
  }),
  answer('welcome', { version: 3 }),
  ...all<Refusal['code']>({
    'cluster-mismatch': true,
    'engine-mismatch': true,
    'unknown-member': true,
    'wrong-address': true,
    'wrong-certificate': true,
    'lost-disk': true,
    'running-elsewhere': true,
    'unknown-address': true,
    removed: true,
    version: true,
    busy: true,
  }).map((code) => answer(code, { refusal: { code, message: 'why' } })),
]

const introduction = { cluster: hello.cluster, protocol: 'raft', decided: 39, membership }
const contact = {
  name: 'm1',
  peerUrls: ['http://a:2380'],
  clientUrls: ['http://a:2379'],
  disk: 'disk-a',
  features: ['users'],
}

export const formats: readonly Format[] = [
  {
    name: 'peer-connection',
    version: formatVersions.highest,
    isExtensible: true,
    samples: [...handshakes, frame, ...messages],
  },
  {
    name: 'introduction',
    version: versionAt(4, encodeIntroduction(introduction)),
    samples: [introduction, undefined].map((said) => ({
      name: said === undefined ? 'not known yet' : 'answer',
      value: { said },
      encode: () => encodeIntroduction(said),
      decode: readIntroduction,
    })),
  },
  {
    name: 'contact',
    version: (JSON.parse(writeContact(contact)) as { v: number }).v,
    samples: [
      {
        name: 'contact',
        value: contact,
        encode: () => encodeUtf8(writeContact(contact)),
        decode: (bytes) => readContact(Buffer.from(bytes).toString()),
      },
    ],
  },
]
