import { randomBytes } from 'node:crypto'
import type { Unary } from 'synod/internal/grpc'
import { checkLeaseGrant, refuseCaller, refuseLeaseKeys } from 'synod/internal/store'
import type { Caller, Steps, Store, StoreError } from 'synod/internal/store'
import { readLeaseId, readTimeToLive, writeLeases, writeTimeToLive, RequestReader } from 'synod/internal/wire'
import type { TimeToLiveRequest } from 'synod/internal/wire'
import { decode } from '../../proto/codec.ts'
import type { Needs } from '../parts.ts'
import { refuse, timedOut } from '../failures.ts'
import { answerInSteps } from '../kv/held-steps.ts'
import { ResponseParts } from '../kv/response-parts.ts'
import { readLinearizable } from '../reads.ts'
import { propose, WriteCall } from '../writes.ts'
import { askForTime } from './lease-time.ts'

type Parts = Needs<'config' | 'member' | 'responses' | 'access' | 'space' | 'lessor' | 'deletions'>

/** How many keys or leases one step encodes. */
const itemsPerStep = 2048

// The handlers of etcdserverpb.Lease, except for the stream in keep-alive.ts. A lease has keys, which are deleted when
// its owner no longer renews it.

export function grant(etcd: Parts, call: Unary, message: Uint8Array): void {
  const request = decode('LeaseGrantRequest', message)
  // An ID of 0 leaves the choice to the member.
  const id = request.id === 0n ? chooseLeaseId() : request.id

  // A shorter lease could expire during the election of the leader that would renew it.
  const shortestTtl = Math.ceil((1.5 * etcd.config.electionTimeout) / 1000)
  const operation = { type: 'leaseGrant', id, ttlSeconds: Math.max(request.ttl, shortestTtl) } as const

  const refused = checkLeaseGrant(request.ttl) ?? etcd.space.refuse(operation)
  if (refused !== undefined) return refuse(call, refused)
  propose(etcd, call, operation)
}

export function revoke(etcd: Parts, call: Unary, message: Uint8Array): void {
  const id = readLeaseId(new RequestReader(message))
  const keyCount = etcd.member.store.leases.get(id)?.attached.size ?? 0
  const onResult = etcd.deletions.watchRevocation(call, keyCount, message)
  etcd.access.submitFor(call, { type: 'leaseRevoke', id }, new WriteCall(etcd.responses, call, onResult))
}

/** Lists the active leases linearizably. */
export function leases(etcd: Parts, call: Unary, message: Uint8Array): void {
  decode('LeaseLeasesRequest', message)
  readLinearizable(etcd.member, call, () => answerInSteps(etcd, call, respondWithLeases(etcd, call)))
}

/** Returns a lease's remaining time. Only the leader knows it, so other members ask the leader. */
export function timeToLive(etcd: Parts, call: Unary, message: Uint8Array): void {
  const request = readTimeToLive(new RequestReader(message))
  const answer = (seconds: number | undefined): void => {
    if (call.cancelled) return
    if (seconds === undefined) refuse(call, timedOut)
    else answerInSteps(etcd, call, respondWithTimeToLive(etcd, call, request, seconds))
  }

  readLinearizable(etcd.member, call, () => void askForTime(etcd, 'leaseAsk', request.id, answer))
}

/** Each `yield` waits for a later tick. `keys` says whether the client has asked for the keys of the lease. */
function* respondWithTimeToLive(
  etcd: Parts,
  call: Unary,
  { id, keys }: TimeToLiveRequest,
  seconds: number,
): Steps<void> {
  const refused = etcd.access.refusal(call, (store, caller) => (keys ? refuseLeaseKeys(store, caller, id) : undefined))
  if (refused !== undefined) return refuse(call, refused)

  const { leases: active, table } = etcd.member.store
  const lease = active.get(id)
  const parts = beginResponse(etcd)
  parts.add((out) => writeTimeToLive(out, id, seconds, lease?.ttlSeconds ?? 0, []))

  const attached = keys && lease !== undefined ? yield* lease.keysInOrder() : new Uint32Array(0)
  for (let start = 0; start < attached.length; start += itemsPerStep) {
    if (start > 0) yield
    const names = Array.from(attached.subarray(start, start + itemsPerStep), (key) => table.view(key))
    // With the other fields zero, only the keys are written.
    parts.add((out) => writeTimeToLive(out, 0n, 0, 0, names))
  }

  parts.respond(call)
}

/** As in etcd, listing requires permission to read the keys of all leases. */
function* respondWithLeases(etcd: Parts, call: Unary): Steps<void> {
  const parts = beginResponse(etcd)
  const active = yield* etcd.lessor.leasesInSteps()

  // Runs at least once, so that the caller is checked even if there are no leases.
  for (let start = 0; start === 0 || start < active.length; start += itemsPerStep) {
    if (start > 0) yield
    const ids = active.slice(start, start + itemsPerStep).map(({ id }) => id)
    const refused = etcd.access.refusal(call, (store, caller) => refuseList(store, caller, ids))
    if (refused !== undefined) return refuse(call, refused)
    parts.add((out) => writeLeases(out, ids))
  }

  parts.respond(call)
}

function beginResponse({ responses, member }: Parts): ResponseParts {
  const parts = new ResponseParts(responses.out)
  parts.add(() => responses.writeHeader(member.store.revision))
  return parts
}

/** Returns why the caller may not read the keys of all these leases, or undefined if it may. */
function refuseList(store: Store, caller: Caller | undefined, ids: readonly bigint[]): StoreError | undefined {
  let refused = refuseCaller(store, caller)
  for (const id of ids) refused ??= refuseLeaseKeys(store, caller, id)
  return refused
}

/** Positive, as in etcd, because some clients cannot represent greater IDs. Random, so that members do not collide. */
export function chooseLeaseId(): bigint {
  const id = randomBytes(8).readBigUInt64BE() & 0x7fff_ffff_ffff_ffffn
  return id === 0n ? 1n : id
}
