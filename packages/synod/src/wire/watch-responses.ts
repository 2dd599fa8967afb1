import type { KeyValue } from './requests.ts'
import { readKeyValue, writeKeyValue } from './key-values.ts'
import { emptyHeader, readHeader } from './response-header.ts'
import type { ResponseHeader } from './response-header.ts'
import { noBytes } from './protobuf.ts'
import type { ProtoReader } from './proto-reader.ts'
import type { ProtoWriter } from './proto-writer.ts'

// The protobuf codec for etcd's WatchResponse. The server writes it, and the client reads it. The numbers are the field
// numbers in etcd's rpc.proto. `ProtoWriter` works backward, so fields are written in descending order.
//
// `input.next()` returns the number of the next field, or 0 at the end of the message. A nested message is read between
// `enter` and `leave`, and written between `begin` and `end`, which takes its field number.

/** The status fields of a WatchResponse, which are all but its header and its events. */
export interface WatchAnswer {
  readonly watchId: bigint
  readonly created?: boolean
  readonly canceled?: boolean
  /** If the watch was canceled because its events are no longer stored, the revision up to which they were dropped. */
  readonly compactRevision?: number
  readonly cancelReason?: string
  /** True if this is part of a split response, and more parts follow. */
  readonly fragment?: boolean
}

const eventsField = 11

/** The values of mvccpb.Event.EventType. */
const eventTypes = { put: 0, deletion: 1 } as const

/** Writes the fields of a WatchResponse between its header and its events. */
export function writeWatchAnswer(out: ProtoWriter, answer: WatchAnswer): void {
  out.flag(7, answer.fragment ?? false)
  out.text(6, answer.cancelReason ?? '')
  out.number(5, answer.compactRevision ?? 0)
  out.flag(4, answer.canceled ?? false)
  out.flag(3, answer.created ?? false)
  out.bigint(2, answer.watchId)
}

/** Writes one event of a WatchResponse. The store reports a deleted key with version 0. */
export function writeWatchEvent(out: ProtoWriter, kv: KeyValue, prevKv: KeyValue | undefined): void {
  const mark = out.begin()
  if (prevKv !== undefined) writeKeyValue(out, 3, prevKv)
  writeKeyValue(out, 2, kv)
  out.number(1, kv.version === 0 ? eventTypes.deletion : eventTypes.put)
  out.end(eventsField, mark)
}

/** etcdserverpb.WatchResponse, as a client reads it. */
export interface WatchResponse extends Required<WatchAnswer> {
  readonly header: ResponseHeader
  readonly events: readonly WatchedEvent[]
}

/** mvccpb.Event */
export interface WatchedEvent {
  readonly isDeletion: boolean
  readonly kv: KeyValue
  readonly prevKv: KeyValue | undefined
}

export function readWatchResponse(input: ProtoReader): WatchResponse {
  let header = emptyHeader
  const answer = {
    watchId: 0n,
    created: false,
    canceled: false,
    compactRevision: 0,
    cancelReason: '',
    fragment: false,
  }
  const events: WatchedEvent[] = []
  for (let field = input.next(); field !== 0; field = input.next()) {
    switch (field) {
      case 1:
        header = readHeader(input)
        break
      case 2:
        answer.watchId = input.int64()
        break
      case 3:
        answer.created = input.flag()
        break
      case 4:
        answer.canceled = input.flag()
        break
      case 5:
        answer.compactRevision = input.number()
        break
      case 6:
        answer.cancelReason = input.text()
        break
      case 7:
        answer.fragment = input.flag()
        break
      case eventsField:
        events.push(readWatchEvent(input))
        break
      default:
        input.skip()
    }
  }
  return { header, ...answer, events }
}

/** The default for an event that lacks its key. */
const noKeyValue: KeyValue = { key: noBytes, createRevision: 0, modRevision: 0, version: 0, value: noBytes, lease: 0n }

function readWatchEvent(input: ProtoReader): WatchedEvent {
  const outer = input.enter()
  let isDeletion = false
  let kv = noKeyValue
  let prevKv: KeyValue | undefined
  for (let field = input.next(); field !== 0; field = input.next()) {
    if (field === 1) isDeletion = input.enumeration() === eventTypes.deletion
    else if (field === 2) kv = readKeyValue(input)
    else if (field === 3) prevKv = readKeyValue(input)
    else input.skip()
  }
  input.leave(outer)
  return { isDeletion, kv, prevKv }
}
