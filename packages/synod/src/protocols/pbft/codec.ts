import {
  digestFrom,
  Malformed,
  present,
  readList,
  readMembership,
  readOptional,
  writeList,
  writeMembership,
  writeOptional,
  type Codec,
  type Digest,
  type NodeId,
  type Reader,
  type Signature,
  type SnapshotId,
  type Urgency,
  type Writer,
} from '../../core/index.ts'
import { wordsOf } from './hexadecimal.ts'
import { bundleMax } from './messages.ts'
import type {
  Checkpoint,
  Commit,
  CommitCertificate,
  Durable,
  Entry,
  ExecutedState,
  Head,
  HeadSlot,
  Message,
  NewView,
  NextVoters,
  PreparedCertificate,
  Prepare,
  PrePrepare,
  Proposal,
  Request,
  Signed,
  SingleMessage,
  Snapshot,
  StableCheckpoint,
  ViewChange,
  Voting,
  Vouch,
} from './messages.ts'
import type { Phase, PhaseMessage } from './statements.ts'

// Each message or record is a one-byte tag, followed by its fields. Every `writeX` has a `readX` that reads the same
// fields in the same order, so the order of properties in the object literals below is part of the format.
//
// The tags are part of the wire and disk formats, so they are never reused. They start after Multi-Paxos's tags, so
// that a member running the wrong engine rejects a message instead of misreading it.
const messages = {
  request: 65,
  prePrepare: 66,
  prepare: 67,
  commit: 68,
  checkpoint: 69,
  viewChange: 70,
  newView: 71,
  status: 72,
  stabilized: 73,
  fetch: 74,
  fetchRequest: 75,
  entries: 76,
  askCommitted: 77,
  tellCommitted: 78,
  offer: 79,
  bundle: 80,
  vouch: 81,
  pipelinedRequest: 82,
} as const
const records = {
  prePrepared: 65,
  prepared: 66,
  decided: 67,
  checkpoint: 68,
  stable: 69,
  viewChange: 70,
  newView: 71,
  snapshot: 72,
  head: 73,
  mark: 74,
  voting: 75,
  repairing: 76,
  repaired: 77,
} as const

/**
 * Encodes and decodes PBFT messages and journal records. It does not verify signatures. Decoding throws `Malformed` for
 * invalid input.
 */
export const pbftCodec: Codec<Message, Durable> = {
  protocol: 'pbft',
  message: writeMessage,
  readMessage,
  record: writeRecord,
  readRecord,
  urgency: urgencyOf,
  attachment: (message) => (message.type === 'offer' ? message.snapshot.id : undefined),
}

/** Messages that carry commands may be large, so they are bulk traffic. */
function urgencyOf(message: Message): Urgency {
  if (message.type === 'bundle')
    return message.messages.some((bundled) => urgencyOf(bundled) === 'bulk') ? 'bulk' : 'urgent'
  return message.type === 'request' || message.type === 'entries' ? 'bulk' : 'urgent'
}

function writeMessage(message: Message, out: Writer): void {
  // A pipelined request has a tag of its own, and the number of its predecessor precedes the usual fields.
  if (message.type === 'request' && message.after !== undefined) {
    out.u8(messages.pipelinedRequest)
    out.u53(message.after)
  } else {
    out.u8(messages[message.type])
  }

  switch (message.type) {
    case 'request':
      return writeRequest(message, out)
    case 'prePrepare':
    case 'prepare':
    case 'commit':
      return writeVote(message, out)
    case 'checkpoint':
      return writeCheckpoint(message, out)
    case 'viewChange':
      return writeViewChange(message, out)
    case 'newView':
      return writeNewView(message, out)
    case 'status':
      out.u53(message.view)
      out.flag(message.changing)
      out.u53(message.decided)
      return out.u53(message.stable)
    case 'stabilized':
      return writeStable(message.stable, out)
    case 'fetch':
      return out.u53(message.after)
    case 'fetchRequest':
      out.u53(message.sequence)
      return writeDigest(message.digest, out)
    case 'entries':
      return writeList(message.entries, writeEntry, out)
    case 'askCommitted':
      out.u53(message.id)
      return out.u53(message.configuration)
    case 'tellCommitted':
      out.u53(message.id)
      return out.u53(message.sequence)
    case 'vouch':
      return writeVouch(message, out)
    case 'offer':
      return writeSnapshot(message.snapshot, out)
    case 'bundle':
      return writeList(message.messages, writeMessage, out)
  }
}

function readMessage(input: Reader): Message {
  const tag = input.u8()
  if (tag !== messages.bundle) return readTagged(tag, input)

  const length = input.count(1)
  if (length > bundleMax) throw new Malformed(`a PBFT bundle has ${length} messages, but the limit is ${bundleMax}`)

  return { type: 'bundle', messages: Array.from({ length }, () => readSingle(input)) }
}

/** Bundles cannot be nested. They cannot contain an offer either, because the member would not fetch its snapshot. */
function readSingle(input: Reader): SingleMessage {
  const tag = input.u8()
  if (tag === messages.offer) throw new Malformed('a PBFT bundle must not contain a snapshot offer')

  return readTagged(tag, input)
}

function readTagged(tag: number, input: Reader): SingleMessage {
  switch (tag) {
    case messages.request:
      return readRequest(input)
    case messages.pipelinedRequest:
      return { after: input.u53(), ...readRequest(input) }
    case messages.prePrepare:
      return readPrePrepare(input)
    case messages.prepare:
      return readVote('prepare', input)
    case messages.commit:
      return readVote('commit', input)
    case messages.checkpoint:
      return readCheckpoint(input)
    case messages.viewChange:
      return readViewChange(input)
    case messages.newView:
      return readNewView(input)
    case messages.status:
      return { type: 'status', view: input.u53(), changing: input.flag(), decided: input.u53(), stable: input.u53() }
    case messages.stabilized:
      return { type: 'stabilized', stable: readStable(input) }
    case messages.fetch:
      return { type: 'fetch', after: input.u53() }
    case messages.fetchRequest:
      return { type: 'fetchRequest', sequence: input.u53(), digest: readDigest(input) }
    case messages.entries:
      return { type: 'entries', entries: readList(input, entryBytes, readEntry) }
    case messages.askCommitted:
      return { type: 'askCommitted', id: input.u53(), configuration: input.u53() }
    case messages.tellCommitted:
      return { type: 'tellCommitted', id: input.u53(), sequence: input.u53() }
    case messages.vouch:
      return readVouch(input)
    case messages.offer:
      return { type: 'offer', snapshot: readSnapshot(input) }
    default:
      throw new Malformed(`unknown PBFT message type ${tag}`)
  }
}

function writeRecord(record: Durable, out: Writer): void {
  out.u8(records[record.type])
  switch (record.type) {
    case 'prePrepared':
      writeVote(record.prePrepare, out)
      return writeOptional(record.request, writeRequest, out)
    case 'voting':
      return writeVoting(record, out)
    case 'prepared':
      return writePrepared(record.certificate, out)
    case 'decided':
      return writeEntry(record, out)
    case 'checkpoint':
      return writeCheckpoint(record.checkpoint, out)
    case 'stable':
      return writeStable(record.stable, out)
    case 'viewChange':
      return writeViewChange(record.viewChange, out)
    case 'newView':
      return writeNewView(record.newView, out)
    case 'snapshot':
      writeSnapshot(record.snapshot, out)
      return out.u53(record.through)
    case 'head':
      return writeHead(record, out)
    case 'repairing':
      writeHead(record.head, out)
      writeMembership(record.membership, out)
      out.u53(record.configuration)
      return out.flag(record.isAnew)
    case 'repaired':
    case 'mark':
      return
  }
}

function readRecord(input: Reader): Durable {
  const tag = input.u8()
  switch (tag) {
    case records.prePrepared:
      return { type: 'prePrepared', prePrepare: readPrePrepare(input), request: readOptional(input, readRequest) }
    case records.voting:
      return { type: 'voting', ...readVoting(input) }
    case records.prepared:
      return { type: 'prepared', certificate: readPrepared(input) }
    case records.decided: {
      const { certificate, request } = readEntry(input)
      return { type: 'decided', certificate, request }
    }
    case records.checkpoint:
      return { type: 'checkpoint', checkpoint: readCheckpoint(input) }
    case records.stable:
      return { type: 'stable', stable: readStable(input) }
    case records.viewChange:
      return { type: 'viewChange', viewChange: readViewChange(input) }
    case records.newView:
      return { type: 'newView', newView: readNewView(input) }
    case records.snapshot:
      return { type: 'snapshot', snapshot: readSnapshot(input), through: input.u53() }
    case records.head:
      return readHead(input)
    case records.repairing:
      return {
        type: 'repairing',
        head: readHead(input),
        membership: readMembership(input),
        configuration: input.u53(),
        isAnew: input.flag(),
      }
    case records.repaired:
      return { type: 'repaired' }
    case records.mark:
      return { type: 'mark' }
    default:
      throw new Malformed(`unknown PBFT record type ${tag}`)
  }
}

// Fields shared by messages and records

const digestBytes = 32
const proposalBytes = 16 + digestBytes
/** Minimum encoded sizes of list items. List lengths are checked against these minimums before allocating. */
const signedBytes = 8
const prePrepareBytes = proposalBytes + 4
const entryBytes = proposalBytes + 5
const preparedBytes = proposalBytes + 8
const lastExecutedBytes = 4 + 8
const headSlotBytes = 8 + 1 + 1 + 4
const viewChangeBytes = 8 + 4 + 8 + digestBytes + 4 + 4 + 4

function writeRequest({ command, content, signature }: Request, out: Writer): void {
  out.command(command)
  out.flag(content === 'contact')
  out.bytes(signature)
}

function readRequest(input: Reader): Request {
  const command = input.command()
  const content = input.flag() ? 'contact' : 'operations'

  // Copy the bytes: a subarray would retain the whole frame, which a faulty replica may have padded.
  const kept = { ...command, bytes: new Uint8Array(command.bytes) }
  return { type: 'request', command: kept, content, signature: readSignature(input) }
}

function writeProposal({ view, sequence, digest }: Proposal, out: Writer): void {
  out.u53(view)
  out.u53(sequence)
  writeDigest(digest, out)
}

function readProposal(input: Reader): Proposal {
  return { view: input.u53(), sequence: input.u53(), digest: readDigest(input) }
}

function writeVote(vote: PrePrepare | Prepare | Commit, out: Writer): void {
  writeProposal(vote, out)
  out.bytes(vote.signature)
}

function readVote<P extends Phase>(type: P, input: Reader): PhaseMessage<P> {
  const { view, sequence, digest } = readProposal(input)
  return { type, view, sequence, digest, signature: readSignature(input) }
}

function readPrePrepare(input: Reader): PrePrepare {
  return readVote('prePrepare', input)
}

function writeCheckpoint({ sequence, digest, signature }: Checkpoint, out: Writer): void {
  out.u53(sequence)
  writeDigest(digest, out)
  out.bytes(signature)
}

function readCheckpoint(input: Reader): Checkpoint {
  return { type: 'checkpoint', sequence: input.u53(), digest: readDigest(input), signature: readSignature(input) }
}

function writeStable({ sequence, digest, votes }: StableCheckpoint, out: Writer): void {
  out.u53(sequence)
  writeDigest(digest, out)
  writeSignatures(votes, out)
}

function readStable(input: Reader): StableCheckpoint {
  return { sequence: input.u53(), digest: readDigest(input), votes: readSignatures(input) }
}

function writePrepared(certificate: PreparedCertificate, out: Writer): void {
  writeProposal(certificate, out)
  out.bytes(certificate.prePrepare)
  writeSignatures(certificate.prepares, out)
}

function readPrepared(input: Reader): PreparedCertificate {
  const { view, sequence, digest } = readProposal(input)
  return { view, sequence, digest, prePrepare: readSignature(input), prepares: readSignatures(input) }
}

function writeEntry({ certificate, request }: Entry, out: Writer): void {
  writeProposal(certificate, out)
  writeSignatures(certificate.commits, out)
  writeOptional(request, writeRequest, out)
}

function readEntry(input: Reader): Entry {
  const { view, sequence, digest } = readProposal(input)
  const certificate: CommitCertificate = { view, sequence, digest, commits: readSignatures(input) }
  return { certificate, request: readOptional(input, readRequest) }
}

function writeViewChange({ view, signer, stable, prepared, signature }: ViewChange, out: Writer): void {
  out.u53(view)
  out.text(signer)
  writeStable(stable, out)
  writeList(prepared, writePrepared, out)
  out.bytes(signature)
}

function readViewChange(input: Reader): ViewChange {
  const view = input.u53()
  const signer = input.text()
  const stable = readStable(input)
  const prepared = readList(input, preparedBytes, readPrepared)
  return { type: 'viewChange', view, signer, stable, prepared, signature: readSignature(input) }
}

function writeNewView({ view, viewChanges, prePrepares, signature }: NewView, out: Writer): void {
  out.u53(view)
  writeList(viewChanges, writeViewChange, out)
  writeList(prePrepares, writeVote, out)
  out.bytes(signature)
}

function readNewView(input: Reader): NewView {
  const view = input.u53()
  const viewChanges = readList(input, viewChangeBytes, readViewChange)
  const prePrepares = readList(input, prePrepareBytes, readPrePrepare)
  return { type: 'newView', view, viewChanges, prePrepares, signature: readSignature(input) }
}

function writeVouch({ index, digest, vouchers, asks }: Vouch, out: Writer): void {
  out.u53(index)
  writeDigest(digest, out)
  writeSignatures(vouchers, out)
  out.flag(asks)
}

function readVouch(input: Reader): Vouch {
  const index = input.u53()
  const digest = readDigest(input)
  const vouchers = readSignatures(input)
  return { type: 'vouch', index, digest, vouchers, asks: input.flag() }
}

/** Flags for the optional fields of a snapshot. */
const snapshotFlags = { digest: 1, vouchers: 2 } as const

export function writeSnapshot({ id, executed, vouchers }: Snapshot, out: Writer): void {
  out.u53(id.index)
  out.u53(id.term)

  const digestFlag = id.digest === undefined ? 0 : snapshotFlags.digest
  const vouchersFlag = vouchers.length === 0 ? 0 : snapshotFlags.vouchers
  out.u8(digestFlag | vouchersFlag)
  if (id.digest !== undefined) writeDigest(id.digest, out)
  if (vouchers.length > 0) writeSignatures(vouchers, out)

  writeExecuted(executed, out)
}

/** A snapshot's membership is the one that was in effect when it was taken. */
function readSnapshot(input: Reader): Snapshot {
  const index = input.u53()
  const term = input.u53()
  const flags = input.u8()
  if (flags > (snapshotFlags.digest | snapshotFlags.vouchers))
    throw new Malformed(`a PBFT snapshot has unknown flags: ${flags}`)

  const digest = (flags & snapshotFlags.digest) === 0 ? undefined : readDigest(input)
  const vouchers = (flags & snapshotFlags.vouchers) === 0 ? [] : readSignatures(input)
  const executed = readExecuted(input)

  const withoutDigest: SnapshotId = { index, term, membership: executed.membership }
  const id = digest === undefined ? withoutDigest : { ...withoutDigest, digest }
  return { id, executed, vouchers }
}

/** Sorts members by ID, so that equal states have equal encodings. */
function writeExecuted(executed: ExecutedState, out: Writer): void {
  const { history, lastExecuted, membership, snapshotDue, bytesSince, configuration, since, next, filled } = executed
  writeDigest(history, out)

  const origins = Object.keys(lastExecuted).toSorted()
  out.u32(origins.length)
  for (const origin of origins) {
    out.text(origin)
    out.u53(present(lastExecuted[origin], 'each listed member must have a command number'))
  }

  writeMembership(membership, out)
  out.u53(snapshotDue)
  out.u53(bytesSince)
  out.u53(configuration)
  writeStable(since, out)
  writeOptional(next, writeNextVoters, out)
  out.u53(filled)
}

function readExecuted(input: Reader): ExecutedState {
  const history = readDigest(input)
  const lastExecuted: Record<NodeId, number> = {}

  for (let left = input.count(lastExecutedBytes); left > 0; left--) {
    const origin = input.text()
    lastExecuted[origin] = input.u53()
  }

  return {
    history,
    lastExecuted,
    membership: readMembership(input),
    snapshotDue: input.u53(),
    bytesSince: input.u53(),
    configuration: input.u53(),
    since: readStable(input),
    next: readOptional(input, readNextVoters),
    filled: input.u53(),
  }
}

function writeNextVoters({ at, voters }: NextVoters, out: Writer): void {
  out.u53(at)
  out.nodes(voters)
}

function readNextVoters(input: Reader): NextVoters {
  return { at: input.u53(), voters: input.nodes() }
}

/** Flags for the optional fields at the end of a segment head. */
const headFlags = { voting: 1, first: 2 } as const

function writeHead(head: Head, out: Writer): void {
  out.nodes(head.replicas)
  out.u53(head.view)
  writeOptional(head.changing, writeViewChange, out)
  writeOptional(head.newView, writeNewView, out)
  writeStable(head.stable, out)
  out.u8(head.seals.length)
  for (const seal of head.seals) writeStable(seal, out)
  writeOptional(head.checkpoint, writeCheckpoint, out)
  writeOptional(head.snapshot, writeSnapshot, out)
  out.u53(head.decided)
  writeExecuted(head.executed, out)

  const votingFlag = head.voting === undefined ? 0 : headFlags.voting
  const firstFlag = head.first === undefined ? 0 : headFlags.first
  out.u8(votingFlag | firstFlag)
  if (head.voting !== undefined) writeVoting(head.voting, out)
  if (head.first !== undefined) writeMembership(head.first, out)

  writeList(head.slots, writeHeadSlot, out)
}

function readHead(input: Reader): Head {
  return {
    type: 'head',
    replicas: input.nodes(),
    view: input.u53(),
    changing: readOptional(input, readViewChange),
    newView: readOptional(input, readNewView),
    stable: readStable(input),
    seals: Array.from({ length: input.u8() }, () => readStable(input)),
    checkpoint: readOptional(input, readCheckpoint),
    snapshot: readOptional(input, readSnapshot),
    decided: input.u53(),
    executed: readExecuted(input),
    ...readOptionalHeadFields(input),
    slots: readList(input, headSlotBytes, readHeadSlot),
  }
}

function readOptionalHeadFields(input: Reader): Pick<Head, 'voting' | 'first'> {
  const flags = input.u8()
  if (flags > (headFlags.voting | headFlags.first))
    throw new Malformed(`a PBFT segment head has unknown flags: ${flags}`)

  return {
    voting: (flags & headFlags.voting) === 0 ? undefined : readVoting(input),
    first: (flags & headFlags.first) === 0 ? undefined : readMembership(input),
  }
}

function writeVoting({ view, through }: Voting, out: Writer): void {
  out.u53(view)
  out.u53(through)
}

function readVoting(input: Reader): Voting {
  return { view: input.u53(), through: input.u53() }
}

function writeHeadSlot({ sequence, accepted, prepared, requests }: HeadSlot, out: Writer): void {
  out.u53(sequence)
  writeOptional(accepted, writeVote, out)
  writeOptional(prepared, writePrepared, out)
  writeList(requests, writeStoredRequest, out)
}

function writeStoredRequest({ digest, request }: HeadSlot['requests'][number], out: Writer): void {
  writeDigest(digest, out)
  writeInline(request, out)
}

/** Writes the command's bytes inline, because a segment head cannot store them separately. */
function writeInline({ command, content, signature }: Request, out: Writer): void {
  out.text(command.origin)
  out.u53(command.sequence)
  out.u32(command.checksum)
  out.bytes(command.bytes)
  out.flag(content === 'contact')
  out.bytes(signature)
}

function readInline(input: Reader): Request {
  const origin = input.text()
  const sequence = input.u53()
  const checksum = input.u32()
  const bytes = input.bytes().slice()
  const content = input.flag() ? 'contact' : 'operations'
  return { type: 'request', command: { origin, sequence, checksum, bytes }, content, signature: readSignature(input) }
}

function readHeadSlot(input: Reader): HeadSlot {
  return {
    sequence: input.u53(),
    accepted: readOptional(input, readPrePrepare),
    prepared: readOptional(input, readPrepared),
    requests: readList(input, digestBytes, () => ({ digest: readDigest(input), request: readInline(input) })),
  }
}

function writeSignatures(list: readonly Signed[], out: Writer): void {
  out.u32(list.length)
  for (const { signer, signature } of list) {
    out.text(signer)
    out.bytes(signature)
  }
}

function readSignatures(input: Reader): Signed[] {
  return readList(input, signedBytes, () => ({ signer: input.text(), signature: readSignature(input) }))
}

/** Entries are forwarded with their requests' signatures, which may never be verified, so the size must be limited. */
const signatureBytesMax = 256

/** Copies the signature, because it outlives its frame. */
function readSignature(input: Reader): Signature {
  const length = input.count(1)
  if (length > signatureBytesMax)
    throw new Malformed(`a signature has ${length} bytes, but the limit is ${signatureBytesMax}`)

  const signature = new Uint8Array(length)
  for (let i = 0; i < length; i++) signature[i] = input.u8()
  return signature
}

/** Writes the 64 hexadecimal digits as eight 32-bit integers, in order. */
function writeDigest(digest: Digest, out: Writer): void {
  const words = wordsOf(digest)
  for (let i = 0; i < 8; i++) out.u32((words[i] ?? 0) >>> 0)
}

const digestWords = new Int32Array(8)

function readDigest(input: Reader): Digest {
  for (let i = 0; i < digestWords.length; i++) digestWords[i] = input.u32()
  return digestFrom(digestWords)
}
