import type { Streaming } from 'synod/internal/grpc'
import { keyBytes, refuseReading } from 'synod/internal/store'
import type { Caller, StoreError } from 'synod/internal/store'
import type { Watch } from 'synod/internal/store'
import type { WatchCreate } from 'synod/internal/wire'
import type { Needs } from '../parts.ts'

// Checks whether a client may watch a range of keys. A denied watch does not fail its stream. It is cancelled, and the
// error becomes the response's `cancelReason`.

/** Returns an error if the client may not watch these keys. Otherwise returns its user, or undefined if it has none. */
export function authorizeWatch(
  { access, member }: Needs<'access' | 'member'>,
  call: Streaming,
  keys: Pick<WatchCreate, 'key' | 'rangeEnd'>,
): Caller | StoreError | undefined {
  const caller = access.callerOf(call)
  if (isStoreError(caller)) return caller

  // With authentication, the call must come from some user (the right `keys`), who must be allowed to read this range.
  const refused = access.checkRight(call, 'keys') ?? refuseReading(member.store, caller, keys)
  return refused ?? caller
}

/** Tells an error from a user. Only an error has a `type`. */
export function isStoreError(result: Caller | StoreError | undefined): result is StoreError {
  return result !== undefined && 'type' in result
}

/** A watch's keys in the form of a request. There, a `rangeEnd` of one zero byte means that the range has no end. */
export function watchedKeysOf({ interval: { start, end } }: Watch): Pick<WatchCreate, 'key' | 'rangeEnd'> {
  return { key: keyBytes(start), rangeEnd: end === undefined ? Uint8Array.of(0) : keyBytes(end) }
}

/** grpc-go's names for the gRPC status codes that a permission check can return. */
const codeNames: Readonly<Record<number, string>> = {
  3: 'InvalidArgument',
  7: 'PermissionDenied',
  16: 'Unauthenticated',
}

/** Formats the error as grpc-go does, because clients search the cancel reason for that text. */
export function cancelReasonOf({ code, message }: StoreError): string {
  return `rpc error: code = ${codeNames[code] ?? 'Unknown'} desc = ${message}`
}
