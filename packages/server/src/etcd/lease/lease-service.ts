import { randomBytes } from 'node:crypto'
import type { Unary } from 'synod/internal/grpc'
import { checkLeaseGrant, refuseCaller, refuseLeaseKeys } from 'synod/internal/store'
import type { Caller, Steps, Store, StoreError } from 'synod/internal/store'
import { readLeaseId, readTimeToLive, writeLeases, writeTimeToLive, RequestReader } from 'synod/internal/wire'
import type { TimeToLiveRequest } from 'synod/internal/wire'
import { decode } from '../../proto/codec.ts'
import type { Needs } from '../parts.ts'
import { refuse } from '../failures.ts'
import { timedOut } from '../statuses.ts'
import { answerInSteps } from '../kv/held-steps.ts'
import { ResponseParts } from '../kv/response-parts.ts'
import { readLinearizable } from '../reads.ts'
import { propose, WriteCall } from '../writes.ts'
import { askForTime } from './lease-time.ts'

/** The parts of the server that these handlers use. `access` checks permissions, and `lessor` times the leases. */
type Parts = Needs<'config' | 'member' | 'responses' | 'access' | 'space' | 'lessor' | 'deletions'>

// The handlers of etcdserverpb.Lease, except for the stream in keep-alive.ts. Clients attach keys to a lease, and the
// keys are deleted when the lease is revoked or no longer renewed.
//
// A response that lists leases or keys can be long. A generator builds it in steps, and each `yield` lets the member
// serve other calls until a later tick. `answerInSteps` runs such a generator.

/** How many keys or leases one step encodes. */
const itemsPerStep = 2048

export function grant(etcd: Parts, call: Unary, message: Uint8Array): void {
  const request = decode('LeaseGrantRequest', message)
  // An ID of 0 leaves the choice to the member.
  const id = request.id === 0n ? chooseLeaseId() : request.id

  // No lease can be renewed during an election, so a lease must be long enough to outlast one.
  const shortestTtl = Math.ceil((1.5 * etcd.config.electionTimeout) / 1000)
  const operation = { type: 'leaseGrant', id, ttlSeconds: Math.max(request.ttl, shortestTtl) } as const

  // `space.refuse` returns an error if the store is full.
  const refused = checkLeaseGrant(request.ttl) ?? etcd.space.refuse(operation)
  if (refused !== undefined) return refuse(call, refused)
  propose(etcd, call, operation)
}

export function revoke(etcd: Parts, call: Unary, message: Uint8Array): void {
  const id = readLeaseId(new RequestReader(message))

  // Revoking a lease deletes its keys. If there are many, `reportIfLarge` is a callback that logs a warning once the
  // revocation is applied. `WriteCall` receives the result, passes it to that callback, and responds to the client.
  const keyCount = etcd.member.store.leases.get(id)?.attached.size ?? 0
  const reportIfLarge = etcd.deletions.trackRevocation(call, keyCount, message)
  etcd.access.submitFor(call, { type: 'leaseRevoke', id }, new WriteCall(etcd.responses, call, reportIfLarge))
}

/** Lists the active leases linearizably. */
export function leases(etcd: Parts, call: Unary, message: Uint8Array): void {
  // The request has no fields. Decoding it only rejects a malformed message.
  decode('LeaseLeasesRequest', message)
  readLinearizable(etcd.member, call, () => answerInSteps(etcd, call, respondWithLeases(etcd, call)))
}

/** Returns a lease's remaining time. Only the leader knows it, so other members ask the leader. */
export function timeToLive(etcd: Parts, call: Unary, message: Uint8Array): void {
  const request = readTimeToLive(new RequestReader(message))
  // `seconds` is undefined if no leader has responded in time.
  const answer = (seconds: number | undefined): void => {
    if (call.cancelled) return
    if (seconds === undefined) refuse(call, timedOut)
    else answerInSteps(etcd, call, respondWithTimeToLive(etcd, call, request, seconds))
  }

  readLinearizable(etcd.member, call, () => void askForTime(etcd, 'leaseAsk', request.id, answer))
}

function* respondWithTimeToLive(
  etcd: Parts,
  call: Unary,
  { id, keys: wantsKeys }: TimeToLiveRequest,
  remainingSeconds: number,
): Steps<void> {
  // Any valid caller may ask for the time. Listing the lease's keys requires permission to read them. `checkRule`
  // identifies the caller, and then applies the given rule, which returns an error or undefined.
  const refused = etcd.access.checkRule(call, (store, caller) =>
    wantsKeys ? refuseLeaseKeys(store, caller, id) : undefined,
  )
  if (refused !== undefined) return refuse(call, refused)

  const { leases: activeLeases, table: keyTable } = etcd.member.store
  const lease = activeLeases.get(id)
  const grantedSeconds = lease?.ttlSeconds ?? 0
  const response = beginResponse(etcd)
  response.add((out) => writeTimeToLive(out, id, remainingSeconds, grantedSeconds, []))

  // A lease refers to its keys by their numbers in the store's key table.
  const keyNumbers = wantsKeys && lease !== undefined ? yield* lease.keysInOrder() : new Uint32Array(0)
  for (let start = 0; start < keyNumbers.length; start += itemsPerStep) {
    if (start > 0) yield
    const keys = Array.from(keyNumbers.subarray(start, start + itemsPerStep), (number) => keyTable.view(number))
    // The ID and the two times were written above. Protobuf omits fields that are zero, so this appends only the keys.
    response.add((out) => writeTimeToLive(out, 0n, 0, 0, keys))
  }

  response.respond(call)
}

/** As in etcd, listing requires permission to read the keys of all leases. */
function* respondWithLeases(etcd: Parts, call: Unary): Steps<void> {
  const response = beginResponse(etcd)
  const active = yield* etcd.lessor.leasesInSteps()

  // Runs at least once, so that the caller is checked even if there are no leases.
  for (let start = 0; start === 0 || start < active.length; start += itemsPerStep) {
    if (start > 0) yield
    const ids = active.slice(start, start + itemsPerStep).map(({ id }) => id)
    const refused = etcd.access.checkRule(call, (store, caller) => refuseList(store, caller, ids))
    if (refused !== undefined) return refuse(call, refused)
    response.add((out) => writeLeases(out, ids))
  }

  response.respond(call)
}

/** Starts a response with etcd's header. Each later `add` appends further encoded fields to the same message. */
function beginResponse({ responses, member }: Parts): ResponseParts {
  const response = new ResponseParts(responses.out)
  response.add(() => responses.writeHeader(member.store.revision))
  return response
}

/** Returns why the caller may not read the keys of all these leases, or undefined if it may. */
function refuseList(store: Store, caller: Caller | undefined, ids: readonly bigint[]): StoreError | undefined {
  let refused = refuseCaller(store, caller)
  for (const id of ids) refused ??= refuseLeaseKeys(store, caller, id)
  return refused
}

/**
 * Returns a random ID, so that members need not coordinate. As in etcd, it is a positive 63-bit number, because some
 * clients cannot represent greater IDs.
 */
export function chooseLeaseId(): bigint {
  const id = randomBytes(8).readBigUInt64BE() & 0x7fff_ffff_ffff_ffffn
  return id === 0n ? 1n : id
}
