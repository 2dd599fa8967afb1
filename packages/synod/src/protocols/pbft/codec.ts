import {
  Malformed,
  readList,
  readMembership,
  readOptional,
  writeList,
  writeMembership,
  writeOptional,
  type Codec,
  type Reader,
  type Urgency,
  type Writer,
} from '../../core/index.ts'
import {
  entryBytesMin,
  readCheckpoint,
  readDigest,
  readEntry,
  readHead,
  readNewView,
  readPrePrepare,
  readPrepared,
  readRequest,
  readSnapshot,
  readStable,
  readViewChange,
  readVote,
  readVoting,
  readVouch,
  writeCheckpoint,
  writeDigest,
  writeEntry,
  writeHead,
  writeNewView,
  writePrepared,
  writeRequest,
  writeSnapshot,
  writeStable,
  writeViewChange,
  writeVote,
  writeVoting,
  writeVouch,
} from './codec-fields.ts'
import { bundleMax } from './messages.ts'
import type { Durable, Message, SingleMessage } from './messages.ts'

// Each message or record is a one-byte tag, followed by its fields. The fields are written and read in the same order,
// so the order of properties in the object literals below is part of the format. `u53` is a safe integer.
//
// The tags are part of the wire and disk formats, so they are never reused. They start after those of Multi-Paxos,
// another protocol of this library, so that a member running the wrong one rejects a message instead of misreading it.
const messageTags = {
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
const recordTags = {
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
  // An offer only describes a snapshot. The snapshot's file travels separately, as the message's attachment.
  attachment: (message) => (message.type === 'offer' ? message.snapshot.id : undefined),
}

/** Messages that carry commands may be large, so they are bulk traffic. */
function urgencyOf(message: Message): Urgency {
  if (message.type === 'bundle')
    return message.messages.some((bundled) => urgencyOf(bundled) === 'bulk') ? 'bulk' : 'urgent'
  return message.type === 'request' || message.type === 'entries' ? 'bulk' : 'urgent'
}

function writeMessage(message: Message, out: Writer): void {
  // A request is "pipelined" if it was sent while its predecessor was still in flight. It has a tag of its own, and the
  // predecessor's number comes before the usual fields.
  if (message.type === 'request' && message.after !== undefined) {
    out.u8(messageTags.pipelinedRequest)
    out.u53(message.after)
  } else {
    out.u8(messageTags[message.type])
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
  if (tag !== messageTags.bundle) return readMessageWithTag(tag, input)

  // `count` reads the length of a list, given the minimum size of an item in bytes.
  const length = input.count(1)
  if (length > bundleMax) throw new Malformed(`a PBFT bundle has ${length} messages, but the limit is ${bundleMax}`)

  return { type: 'bundle', messages: Array.from({ length }, () => readBundledMessage(input)) }
}

/**
 * Reads one message of a bundle. A nested bundle is refused as an unknown type. An offer is refused too, because only a
 * message on its own has an attachment.
 */
function readBundledMessage(input: Reader): SingleMessage {
  const tag = input.u8()
  if (tag === messageTags.offer) throw new Malformed('a PBFT bundle must not contain a snapshot offer')

  return readMessageWithTag(tag, input)
}

function readMessageWithTag(tag: number, input: Reader): SingleMessage {
  switch (tag) {
    case messageTags.request:
      return readRequest(input)
    case messageTags.pipelinedRequest:
      return { after: input.u53(), ...readRequest(input) }
    case messageTags.prePrepare:
      return readPrePrepare(input)
    case messageTags.prepare:
      return readVote('prepare', input)
    case messageTags.commit:
      return readVote('commit', input)
    case messageTags.checkpoint:
      return readCheckpoint(input)
    case messageTags.viewChange:
      return readViewChange(input)
    case messageTags.newView:
      return readNewView(input)
    case messageTags.status:
      return { type: 'status', view: input.u53(), changing: input.flag(), decided: input.u53(), stable: input.u53() }
    case messageTags.stabilized:
      return { type: 'stabilized', stable: readStable(input) }
    case messageTags.fetch:
      return { type: 'fetch', after: input.u53() }
    case messageTags.fetchRequest:
      return { type: 'fetchRequest', sequence: input.u53(), digest: readDigest(input) }
    case messageTags.entries:
      return { type: 'entries', entries: readList(input, entryBytesMin, readEntry) }
    case messageTags.askCommitted:
      return { type: 'askCommitted', id: input.u53(), configuration: input.u53() }
    case messageTags.tellCommitted:
      return { type: 'tellCommitted', id: input.u53(), sequence: input.u53() }
    case messageTags.vouch:
      return readVouch(input)
    case messageTags.offer:
      return { type: 'offer', snapshot: readSnapshot(input) }
    default:
      throw new Malformed(`unknown PBFT message type ${tag}`)
  }
}

function writeRecord(record: Durable, out: Writer): void {
  out.u8(recordTags[record.type])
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
    case recordTags.prePrepared:
      return { type: 'prePrepared', prePrepare: readPrePrepare(input), request: readOptional(input, readRequest) }
    case recordTags.voting:
      return { type: 'voting', ...readVoting(input) }
    case recordTags.prepared:
      return { type: 'prepared', certificate: readPrepared(input) }
    case recordTags.decided: {
      const { certificate, request } = readEntry(input)
      return { type: 'decided', certificate, request }
    }
    case recordTags.checkpoint:
      return { type: 'checkpoint', checkpoint: readCheckpoint(input) }
    case recordTags.stable:
      return { type: 'stable', stable: readStable(input) }
    case recordTags.viewChange:
      return { type: 'viewChange', viewChange: readViewChange(input) }
    case recordTags.newView:
      return { type: 'newView', newView: readNewView(input) }
    case recordTags.snapshot:
      return { type: 'snapshot', snapshot: readSnapshot(input), through: input.u53() }
    case recordTags.head:
      return readHead(input)
    case recordTags.repairing:
      return {
        type: 'repairing',
        head: readHead(input),
        membership: readMembership(input),
        configuration: input.u53(),
        isAnew: input.flag(),
      }
    case recordTags.repaired:
      return { type: 'repaired' }
    case recordTags.mark:
      return { type: 'mark' }
    default:
      throw new Malformed(`unknown PBFT record type ${tag}`)
  }
}
