import { sha256 } from '../../../packages/synod/src/core/index.ts'
import { pbftCodec } from '../../../packages/synod/src/protocols/pbft/index.ts'
import type {
  Head,
  NewView,
  Request,
  Snapshot,
  ViewChange,
} from '../../../packages/synod/src/protocols/pbft/messages.ts'
import * as statements from '../../../packages/synod/src/protocols/pbft/statements.ts'
import { digestOfSnapshot } from '../../../packages/synod/src/protocols/pbft/vouchers.ts'
import { protocolFormat, type Format } from '../format.ts'
import { command, digest, membership, signature } from '../values.ts'

const signed = [{ signer: 'b', signature }]
const proposal = { view: 2, sequence: 41, digest: digest(0x10) }
const request: Request = { type: 'request', command, content: 'operations', signature }
const prePrepare = { type: 'prePrepare', ...proposal, signature } as const
const checkpoint = { type: 'checkpoint', sequence: 48, digest: digest(0x40), signature } as const
const stable = { sequence: 32, digest: digest(0x80), votes: signed }
const prepared = { ...proposal, prePrepare: signature, prepares: signed }
const certificate = { ...proposal, commits: signed }
const viewChange: ViewChange = { type: 'viewChange', view: 3, signer: 'c', stable, prepared: [prepared], signature }
const newView: NewView = { type: 'newView', view: 3, viewChanges: [viewChange], prePrepares: [prePrepare], signature }
const executed = {
  history: digest(0xa0),
  lastExecuted: { a: 5, b: 6 },
  membership,
  snapshotDue: 16,
  bytesSince: 900,
  configuration: 1,
  since: { ...stable, sequence: 8 },
  next: { at: 64, voters: ['a', 'b'] },
  filled: 63,
}
const id = { index: 40, term: 1, membership }
const snapshot: Snapshot = { id: { ...id, digest: digest(0xc0) }, executed, vouchers: signed }
const bareHead: Head = {
  type: 'head',
  replicas: ['a', 'b', 'c', 'd'],
  view: 2,
  changing: undefined,
  newView: undefined,
  stable,
  seals: [],
  checkpoint: undefined,
  snapshot: undefined,
  decided: 40,
  executed: { ...executed, next: undefined },
  voting: undefined,
  first: undefined,
  slots: [{ sequence: 41, accepted: undefined, prepared: undefined, requests: [] }],
}
const head: Head = {
  ...bareHead,
  changing: viewChange,
  newView,
  seals: [executed.since],
  checkpoint,
  snapshot,
  voting: { view: 2, through: 72 },
  first: membership,
  slots: [{ sequence: 41, accepted: prePrepare, prepared, requests: [{ digest: proposal.digest, request }] }],
}

const codec = protocolFormat(
  pbftCodec,
  {
    prePrepared: [
      { prePrepare, request },
      { prePrepare, request: undefined },
    ],
    prepared: [{ certificate: prepared }],
    decided: [{ certificate, request }],
    checkpoint: [{ checkpoint }],
    stable: [{ stable }],
    viewChange: [{ viewChange }],
    newView: [{ newView }],
    snapshot: [{ snapshot: { id, executed, vouchers: [] }, through: 30 }],
    head: [head, { ...bareHead, voting: head.voting }],
    mark: [{}],
    voting: [{ view: 2, through: 72 }],
    repairing: [{ head: bareHead, membership, configuration: 1, isAnew: true }],
    repaired: [{}],
  },
  {
    request: [request, { ...request, content: 'contact' }, { ...request, after: 6 }],
    prePrepare: [prePrepare],
    prepare: [{ ...proposal, signature }],
    commit: [{ ...proposal, signature }],
    checkpoint: [checkpoint],
    viewChange: [viewChange],
    newView: [newView],
    status: [{ view: 2, changing: true, decided: 40, stable: 32 }],
    stabilized: [{ stable }],
    fetch: [{ after: 40 }],
    fetchRequest: [{ sequence: 41, digest: proposal.digest }],
    entries: [{ entries: [request, undefined].map((each) => ({ certificate, request: each })) }],
    askCommitted: [{ id: 9, configuration: 1 }],
    tellCommitted: [{ id: 9, sequence: 40 }],
    offer: [{ snapshot }, { snapshot: { ...snapshot, vouchers: [] } }],
    bundle: [{ messages: [request, prePrepare] }],
    vouch: [{ index: 40, digest: digest(0xc0), vouchers: signed, asks: true }],
  },
)

/** Its signature is the statement itself, which makes the signed bytes visible. */
const env = { digest: sha256, sign: (bytes: Uint8Array) => bytes, verify: () => true }
const signing = { env, options: { instance: 'c1' } }
const fromHex = (hex: string): Uint8Array => Buffer.from(hex, 'hex')

/** Replicas of all releases must compute the same bytes, or they reject each other's signatures. */
const signedBytes = {
  'request digest': fromHex(statements.digestOf(env, command)),
  'contact digest': fromHex(statements.digestOf(env, command, 'contact')),
  'history digest': fromHex(statements.extendedHistory(env, executed.history, proposal.digest)),
  'state digest': fromHex(statements.stateDigest(env, 40, executed)),
  'snapshot digest': fromHex(digestOfSnapshot(signing, snapshot)),
  request: statements.requestStatement('c1', proposal.digest),
  prepare: statements.signedPhase(signing, 'prepare', proposal).signature,
  commit: statements.signedPhase(signing, 'commit', proposal).signature,
  checkpoint: statements.checkpointStatement('c1', checkpoint),
  viewChange: statements.viewChangeStatement('c1', viewChange),
  newView: statements.newViewStatement('c1', newView),
  voucher: statements.snapshotStatement('c1', { index: 40, digest: digest(0xc0) }),
}

export const formats: readonly Format[] = [
  { ...codec, isExtensible: true },
  {
    name: 'pbft-statements',
    version: 1,
    samples: Object.entries(signedBytes).map(([name, bytes]) => ({ name, value: null, encode: () => bytes })),
  },
]
