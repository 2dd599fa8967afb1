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
  type Digest,
  type NodeId,
  type Reader,
  type Signature,
  type SnapshotId,
  type Writer,
} from '../../core/index.ts'
import { wordsOf } from './hexadecimal.ts'
import type {
  Checkpoint,
  Commit,
  CommitCertificate,
  Entry,
  ExecutedState,
  Head,
  HeadSlot,
  NewView,
  NextVoters,
  PreparedCertificate,
  Prepare,
  PrePrepare,
  Proposal,
  Request,
  Signed,
  Snapshot,
  StableCheckpoint,
  ViewChange,
  Voting,
  Vouch,
} from './messages.ts'
import type { Phase, PhaseMessage } from './statements.ts'

// Encodes the parts of which PBFT's messages and journal records consist. `codec.ts` adds the tag of each message or
// record. Besides the messages of the PBFT paper, there are two: a `Vouch` carries signatures that attest to a
// snapshot, and a `Head` is the first record of a journal segment (one file), with the replica's persistent state.
//
// Every `writeX` has a `readX` that reads the same fields in the same order, so the order of properties in the object
// literals below is part of the format. `u53` is a safe integer. messages.ts says what each field means.

// The sizes of encoded values, in bytes. A list, a text or a signature begins with its length.
const numberBytes = 8
const lengthBytes = 4
const flagBytes = 1
const digestBytes = 32
/** A view, a sequence number and a digest. */
const proposalBytes = 2 * numberBytes + digestBytes

// The minimum size of each kind of list item, which it has if all its lists, texts and signatures are empty. A reader
// checks a list's length against this before it allocates anything, so that a forged length cannot exhaust memory.
/** A signer's name and a signature. */
const signedBytesMin = 2 * lengthBytes
/** A proposal and a signature. */
const prePrepareBytesMin = proposalBytes + lengthBytes
/** A proposal, a list of commits, and the flag that says whether a request follows. */
export const entryBytesMin: number = proposalBytes + lengthBytes + flagBytes
/** A proposal, the primary's signature, and a list of prepares. */
const preparedBytesMin = proposalBytes + 2 * lengthBytes
/** A member's name, and the number of its last executed command. */
const lastExecutedBytesMin = lengthBytes + numberBytes
/** A sequence number, the flags of two optional fields, and a list of requests. */
const headSlotBytesMin = numberBytes + 2 * flagBytes + lengthBytes
/** A stored request has a digest, and more. A bound that is too low is safe. */
const storedRequestBytesMin = digestBytes
/** A stable checkpoint has a sequence number, a digest, and a list of votes. */
const stableBytesMin = numberBytes + digestBytes + lengthBytes
/** A view and a stable checkpoint, and the lengths of the signer's name, the list of certificates and the signature. */
const viewChangeBytesMin = numberBytes + stableBytesMin + 3 * lengthBytes

// Requests, votes and certificates

/** A request's command holds either operations for the state machine, or its member's metadata (`contact`). */
export function writeRequest({ command, content, signature }: Request, out: Writer): void {
  out.command(command)
  out.flag(content === 'contact')
  out.bytes(signature)
}

export function readRequest(input: Reader): Request {
  const command = input.command()
  const content = input.flag() ? 'contact' : 'operations'

  // Copy the bytes: a subarray would retain the whole frame, which a faulty replica may have padded.
  const copiedCommand = { ...command, bytes: new Uint8Array(command.bytes) }
  return { type: 'request', command: copiedCommand, content, signature: readSignature(input) }
}

function writeProposal({ view, sequence, digest }: Proposal, out: Writer): void {
  out.u53(view)
  out.u53(sequence)
  writeDigest(digest, out)
}

function readProposal(input: Reader): Proposal {
  return { view: input.u53(), sequence: input.u53(), digest: readDigest(input) }
}

export function writeVote(vote: PrePrepare | Prepare | Commit, out: Writer): void {
  writeProposal(vote, out)
  out.bytes(vote.signature)
}

export function readVote<P extends Phase>(type: P, input: Reader): PhaseMessage<P> {
  const { view, sequence, digest } = readProposal(input)
  return { type, view, sequence, digest, signature: readSignature(input) }
}

export function readPrePrepare(input: Reader): PrePrepare {
  return readVote('prePrepare', input)
}

export function writeCheckpoint({ sequence, digest, signature }: Checkpoint, out: Writer): void {
  out.u53(sequence)
  writeDigest(digest, out)
  out.bytes(signature)
}

export function readCheckpoint(input: Reader): Checkpoint {
  return { type: 'checkpoint', sequence: input.u53(), digest: readDigest(input), signature: readSignature(input) }
}

export function writeStable({ sequence, digest, votes }: StableCheckpoint, out: Writer): void {
  out.u53(sequence)
  writeDigest(digest, out)
  writeSignatures(votes, out)
}

export function readStable(input: Reader): StableCheckpoint {
  return { sequence: input.u53(), digest: readDigest(input), votes: readSignatures(input) }
}

export function writePrepared(certificate: PreparedCertificate, out: Writer): void {
  writeProposal(certificate, out)
  out.bytes(certificate.prePrepare)
  writeSignatures(certificate.prepares, out)
}

export function readPrepared(input: Reader): PreparedCertificate {
  const { view, sequence, digest } = readProposal(input)
  return { view, sequence, digest, prePrepare: readSignature(input), prepares: readSignatures(input) }
}

export function writeEntry({ certificate, request }: Entry, out: Writer): void {
  writeProposal(certificate, out)
  writeSignatures(certificate.commits, out)
  writeOptional(request, writeRequest, out)
}

export function readEntry(input: Reader): Entry {
  const { view, sequence, digest } = readProposal(input)
  const certificate: CommitCertificate = { view, sequence, digest, commits: readSignatures(input) }
  return { certificate, request: readOptional(input, readRequest) }
}

// View changes

export function writeViewChange({ view, signer, stable, prepared, signature }: ViewChange, out: Writer): void {
  out.u53(view)
  out.text(signer)
  writeStable(stable, out)
  writeList(prepared, writePrepared, out)
  out.bytes(signature)
}

export function readViewChange(input: Reader): ViewChange {
  const view = input.u53()
  const signer = input.text()
  const stable = readStable(input)
  const prepared = readList(input, preparedBytesMin, readPrepared)
  return { type: 'viewChange', view, signer, stable, prepared, signature: readSignature(input) }
}

export function writeNewView({ view, viewChanges, prePrepares, signature }: NewView, out: Writer): void {
  out.u53(view)
  writeList(viewChanges, writeViewChange, out)
  writeList(prePrepares, writeVote, out)
  out.bytes(signature)
}

export function readNewView(input: Reader): NewView {
  const view = input.u53()
  const viewChanges = readList(input, viewChangeBytesMin, readViewChange)
  const prePrepares = readList(input, prePrepareBytesMin, readPrePrepare)
  return { type: 'newView', view, viewChanges, prePrepares, signature: readSignature(input) }
}

// Snapshots

/** `vouchers` are the signatures of replicas that wrote this snapshot. `asks` says that the sender needs more. */
export function writeVouch({ index, digest, vouchers, asks }: Vouch, out: Writer): void {
  out.u53(index)
  writeDigest(digest, out)
  writeSignatures(vouchers, out)
  out.flag(asks)
}

export function readVouch(input: Reader): Vouch {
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

export function readSnapshot(input: Reader): Snapshot {
  const index = input.u53()
  const term = input.u53()
  const flags = input.u8()
  if (flags > (snapshotFlags.digest | snapshotFlags.vouchers))
    throw new Malformed(`a PBFT snapshot has unknown flags: ${flags}`)

  const digest = (flags & snapshotFlags.digest) === 0 ? undefined : readDigest(input)
  const vouchers = (flags & snapshotFlags.vouchers) === 0 ? [] : readSignatures(input)
  const executed = readExecuted(input)

  // The ID's membership is not written, because it is the same as that of the executed state.
  const withoutDigest: SnapshotId = { index, term, membership: executed.membership }
  const id = digest === undefined ? withoutDigest : { ...withoutDigest, digest }
  return { id, executed, vouchers }
}

/**
 * Writes the part of the protocol's state that follows from the decided requests, and so is the same on all replicas.
 * The members in `lastExecuted` are sorted by ID, so that equal states have equal encodings.
 */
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
  // When the last snapshot was due, and the size of the requests since.
  out.u53(snapshotDue)
  out.u53(bytesSince)
  // The number of the current set of voters, and the checkpoint at which it took over.
  out.u53(configuration)
  writeStable(since, out)
  // A scheduled change of voters.
  writeOptional(next, writeNextVoters, out)
  // The sequence number of the checkpoint that a membership change waits for. If there are too few requests to reach
  // it, the primary fills the remaining sequence numbers with no-ops.
  out.u53(filled)
}

function readExecuted(input: Reader): ExecutedState {
  const history = readDigest(input)
  const lastExecuted: Record<NodeId, number> = {}

  // `input.count` reads the length of a list, given the minimum size of an item.
  for (let left = input.count(lastExecutedBytesMin); left > 0; left--) {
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

/** A change of voters that is agreed, but has not taken effect yet. */
function writeNextVoters({ at, voters }: NextVoters, out: Writer): void {
  out.u53(at)
  out.nodes(voters)
}

function readNextVoters(input: Reader): NextVoters {
  return { at: input.u53(), voters: input.nodes() }
}

// Segment heads

/** Flags for the optional fields at the end of a segment head. `first` is the cluster's initial membership. */
const headFlags = { voting: 1, first: 2 } as const

export function writeHead(head: Head, out: Writer): void {
  out.nodes(head.replicas)
  out.u53(head.view)
  writeOptional(head.changing, writeViewChange, out)
  writeOptional(head.newView, writeNewView, out)
  writeStable(head.stable, out)
  // A seal is the stable checkpoint with which an earlier set of voters ended.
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

export function readHead(input: Reader): Head {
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
    slots: readList(input, headSlotBytesMin, readHeadSlot),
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

/** Says that in `view`, the replica may have sent a prepare for any sequence number up to `through`. */
export function writeVoting({ view, through }: Voting, out: Writer): void {
  out.u53(view)
  out.u53(through)
}

export function readVoting(input: Reader): Voting {
  return { view: input.u53(), through: input.u53() }
}

/** A slot holds what the replica has stored for one sequence number that is not decided yet. */
function writeHeadSlot({ sequence, accepted, prepared, requests }: HeadSlot, out: Writer): void {
  out.u53(sequence)
  writeOptional(accepted, writeVote, out)
  writeOptional(prepared, writePrepared, out)
  writeList(requests, writeStoredRequest, out)
}

function writeStoredRequest({ digest, request }: HeadSlot['requests'][number], out: Writer): void {
  writeDigest(digest, out)
  writeInlineRequest(request, out)
}

/**
 * Like `writeRequest`, but for a segment head. `out.command` may store a command's bytes apart from the record, which a
 * head cannot do, so this writes them in place.
 */
function writeInlineRequest({ command, content, signature }: Request, out: Writer): void {
  out.text(command.origin)
  out.u53(command.sequence)
  out.u32(command.checksum)
  out.bytes(command.bytes)
  out.flag(content === 'contact')
  out.bytes(signature)
}

function readInlineRequest(input: Reader): Request {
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
    requests: readList(input, storedRequestBytesMin, () => ({
      digest: readDigest(input),
      request: readInlineRequest(input),
    })),
  }
}

// Signatures and digests

function writeSignatures(list: readonly Signed[], out: Writer): void {
  out.u32(list.length)
  for (const { signer, signature } of list) {
    out.text(signer)
    out.bytes(signature)
  }
}

function readSignatures(input: Reader): Signed[] {
  return readList(input, signedBytesMin, () => ({ signer: input.text(), signature: readSignature(input) }))
}

/**
 * A decided request is proven by the commits of a quorum, so replicas pass it on without verifying the request's own
 * signature. Without this limit, a faulty replica could attach a huge one.
 */
const signatureBytesMax = 256

/** Copies the signature, because it is kept for longer than the buffer that it arrived in. */
function readSignature(input: Reader): Signature {
  const length = input.count(1)
  if (length > signatureBytesMax)
    throw new Malformed(`a signature has ${length} bytes, but the limit is ${signatureBytesMax}`)

  const signature = new Uint8Array(length)
  for (let i = 0; i < length; i++) signature[i] = input.u8()
  return signature
}

/** Writes the 64 hexadecimal digits as eight 32-bit integers, in order. */
export function writeDigest(digest: Digest, out: Writer): void {
  const words = wordsOf(digest)
  // The words are signed, and `>>> 0` makes them unsigned.
  for (let i = 0; i < 8; i++) out.u32((words[i] ?? 0) >>> 0)
}

/** Reused for every digest that is read. */
const digestWords = new Int32Array(8)

export function readDigest(input: Reader): Digest {
  for (let i = 0; i < digestWords.length; i++) digestWords[i] = input.u32()
  return digestFrom(digestWords)
}
