import { errors } from 'synod/internal/store'
import { ProtoReader } from 'synod/internal/wire'
import type { UnaryRpc } from '../../etcd/rpc-row.ts'
import type { Fields } from '../../etcd/summary-fields.ts'
import { decode } from '../../proto/codec.ts'
import type { Trailers } from './observed-call.ts'

// Works out from a call's response or error what the audit log records as its result.

/** The part of an audit record that says how the request ended. */
export interface Result extends Fields {
  /** `denied` and `rejected` requests had no effect. An `unknown` write may have been applied. */
  readonly outcome: 'ok' | 'denied' | 'rejected' | 'unknown'
}

/**
 * The errors that count as `denied`. They are recognized by their message, because the lock service reports all its
 * errors with the same code.
 */
const denials: readonly string[] = [
  errors.permissionDenied,
  errors.invalidToken,
  errors.noUser,
  errors.oldUsers,
  errors.wrongPassword,
  errors.noPasswordUser,
].map(({ message }) => message)

/** A request is known to have had no effect only if it was denied, or if the member has marked it as rejected. */
export function failureResult(error: string, trailers: Trailers): Result {
  if (denials.includes(error)) return { outcome: 'denied', error }
  return { outcome: trailers?.['synod-outcome'] === 'rejected' ? 'rejected' : 'unknown', error }
}

/** Returns undefined unless the message responds to a request to create a watch. */
export function watchResult(message: Uint8Array): Result | undefined {
  const { created, canceled, cancelReason: error, header } = decode('WatchResponse', message)
  // A member refuses a watch with a response that is both `created` and `canceled`.
  if (!created) return undefined
  if (!canceled) return { outcome: 'ok', revision: header?.revision }
  return { outcome: denials.some((denial) => error.includes(denial)) ? 'denied' : 'rejected', error }
}

/**
 * Extracts what the record needs from the start of a response, without decoding the rest, which may be large. Field 1
 * of every response is the header, in which a revision of 0 means none. For some RPCs, field 2 is a number or flag
 * worth recording, such as the count of deleted keys, which `rpc.result` reads.
 */
export function responseFields(rpc: UnaryRpc, start: Uint8Array): Fields & { succeeded?: boolean } {
  const input = new ProtoReader(start)
  const headerField = 1
  const resultField = 2

  let field = input.next()
  let revision: number | undefined
  if (field === headerField) {
    const header = decode('ResponseHeader', input.bytes())
    if (header.revision !== 0) revision = header.revision
    field = input.next()
  }

  // A result of zero or false is omitted on the wire. `rpc.result` gets no reader then.
  const resultReader = field === resultField ? input : undefined
  return { revision, ...rpc.result?.(resultReader) }
}
