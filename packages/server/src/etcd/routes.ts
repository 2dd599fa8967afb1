import { Code, type Route, type Streaming, type StreamHandler, type Unary } from 'synod/internal/grpc'
import { errors } from 'synod/internal/store'
import { TooDeep, TooMany, WireError } from 'synod/internal/wire'
import { requestTimeoutOf } from '../config/client-limits.ts'
import type { Right } from './auth/access.ts'
import { admit } from './auth/admission.ts'
import { waitingStream } from './cluster/leader-loss.ts'
import { outcomeTrailersOf, overloadRefusal, refuse, refuseTooMany } from './failures.ts'
import { forwardsRenewals } from './lease/forwarded-renewals.ts'
import { noLeader, notForLearners, serverStopped } from './statuses.ts'
import type { Status } from './statuses.ts'
import type { EtcdParts } from './parts.ts'
import { rpcs } from './rpcs.ts'
import type { Rpc, StreamRpc, UnaryRpc } from './rpc-row.ts'

/**
 * The routes for the gRPC server, by path. rpcs.ts has a table that describes each RPC: its handler, who may call it,
 * and which members serve it. A route wraps the handler in those checks. Other paths are refused as unimplemented.
 */
export function etcdRoutes(etcd: EtcdParts): Map<string, Route> {
  const routes = new Map<string, Route>()
  for (const [path, rpc] of rpcs) {
    const route = rpc.kind === 'stream' ? streamRoute(etcd, rpc) : unaryRoute(etcd, rpc)
    routes.set(path, route)
  }
  return routes
}

function unaryRoute(etcd: EtcdParts, rpc: UnaryRpc): Route {
  const { kind, right, check, reportsRepair, handler } = rpc
  // `admit` passes a call to `handle` if the caller is allowed to make it, and refuses it otherwise. It needs to know:
  // - `kind`: whether the call is a read or a write.
  // - `right`: the permission that the caller must have.
  // - `check`: whether the leader must confirm that authentication is off.
  // - `reportsRepair`: whether operators use the call to watch a repair.
  const admission = { kind, right, check, reportsRepair }
  const handle = (call: Unary, message: Uint8Array): void => {
    try {
      handler(etcd, call, message)
    } catch (error) {
      refuseMalformed(rpc, call, error)
    }
  }

  return {
    unary: (call, message) => {
      const refusal = whyNotServed(etcd, call, rpc)
      if (refusal !== undefined) refuse(call, refusal)
      else admit(etcd, call, message, admission, handle)
    },
    // If the gRPC server fails the call itself, these trailers tell the client whether a write may have been applied.
    trailers: (reachedHandler) => outcomeTrailersOf(kind, reachedHandler),
    isReadOnly: kind === 'read',
    // With `overloadRefusal`, the gRPC server may refuse this RPC's calls while it is overloaded.
    ...(rpc.isSheddable === true && {
      overloadRefusal: { ...overloadRefusal, timeoutMaxMs: requestTimeoutOf(etcd.config) },
    }),
  }
}

function streamRoute(etcd: EtcdParts, rpc: StreamRpc): Route {
  const { right, handler: Handler } = rpc
  const stream = (call: Streaming): StreamHandler => {
    const refusal = whyNotServed(etcd, call, rpc)
    if (refusal !== undefined) {
      refuse(call, refusal)
      // The stream has ended, so its messages are ignored.
      return { message: () => {} }
    }

    etcd.access.keepTokenAlive(call)
    const handler = new Handler(etcd, call)

    // This must come after the handler's constructor. A watch's handler may also pause the stream for a linearizable
    // read, and ends the stream if that read fails. Without a quorum, both reads fail, in the order in which they
    // began. If ours failed first, it would resume the stream, and let requests in before the handler could end it.
    if (!isCheckedByLeader(etcd, rpc)) catchUpIfRefused(etcd, call, right)
    // With the `hasleader` metadata, a client asks that its stream end when this member has no leader.
    if (call.metadata('hasleader') === 'true') etcd.leaderLoss.watch(waitingStream(call, handler, renewsLeases(rpc)))

    return withRequestChecks(etcd, rpc, call, handler)
  }

  return { stream }
}

/**
 * Wraps a stream's handler, so that a forbidden or malformed request ends the stream. The handler's `cancelled` is then
 * called, to release whatever the call has open, such as watches.
 */
function withRequestChecks(etcd: EtcdParts, rpc: StreamRpc, call: Streaming, handler: StreamHandler): StreamHandler {
  const { right, checkedBy } = rpc
  return {
    message: (message) => {
      // Some handlers check the permissions themselves, so that they can refuse one request and keep the stream open.
      const isCheckedHere = checkedBy === 'route' && !isCheckedByLeader(etcd, rpc)
      const refused = isCheckedHere ? etcd.access.checkRight(call, right) : undefined
      if (refused !== undefined) {
        refuse(call, refused)
        return handler.cancelled?.()
      }

      try {
        handler.message(message)
      } catch (error) {
        refuseMalformed(rpc, call, error)
        handler.cancelled?.()
      }
    },
    halfClosed: () => handler.halfClosed?.(),
    writable: () => handler.writable?.(),
    cancelled: () => handler.cancelled?.(),
  }
}

/**
 * Returns why this member does not serve the call now, or undefined if it does. A removed member serves no calls, and a
 * learner serves few. A call with the `hasleader` metadata is refused at once if there is no leader.
 */
function whyNotServed(etcd: EtcdParts, call: Pick<Unary, 'metadata'>, rpc: Rpc): Status | undefined {
  const { member, leader } = etcd
  if (member.replica.isRemoved) return { ...serverStopped, reason: 'this member was removed from the cluster' }
  if (rpc.servedBy === 'voters' && member.isLearner) return notForLearners

  if (leader.isServing || call.metadata('hasleader') !== 'true') return undefined
  if (renewsLeases(rpc) && leader.servesRenewals) return undefined
  if (issuesJwt(etcd, rpc) && leader.isLastResortForRenewals) return undefined

  const reason = leader.problem
  return reason === undefined ? noLeader : { ...noLeader, reason }
}

function renewsLeases(rpc: Rpc): boolean {
  return rpc.kind === 'stream' && rpc.carries === 'renewals'
}

/** An expired JWT ends a stream of renewals. Unlike a simple token, a new one needs no write to the log. */
function issuesJwt({ config }: EtcdParts, rpc: Rpc): boolean {
  return rpc.kind !== 'stream' && rpc.isLogin === true && config.auth.jwt !== undefined
}

/** The leader checks the caller of a forwarded renewal. This member's own store may be too far behind for that. */
function isCheckedByLeader({ member }: EtcdParts, rpc: StreamRpc): boolean {
  return renewsLeases(rpc) && forwardsRenewals(member)
}

/**
 * If this member would refuse a new stream's credentials, it may just not know the user yet. The stream is then paused
 * until a linearizable read has brought the store up to date, or has failed. Its first request is checked after that.
 */
function catchUpIfRefused({ access, member }: EtcdParts, call: Streaming, right: Right): void {
  if (access.checkRight(call, right) === undefined) return

  call.pause()
  const resume = (): void => call.resume()
  member.read(/* on success */ resume, /* on failure */ resume)
}

/** Responds to a malformed request. Rethrows other errors, which are bugs. */
function refuseMalformed(rpc: Rpc, call: Pick<Unary, 'fail'>, error: unknown): void {
  if (error instanceof TooMany) return refuseTooMany(call, error, rpc.tooManyError)
  // A transaction that nests too deep gets the same error, whether the decoder or the store's validation notices it.
  if (error instanceof TooDeep) return refuse(call, errors.tooManyOperations)
  if (!(error instanceof WireError)) throw error
  refuse(call, { code: Code.internal, message: `grpc: error unmarshalling request: ${error.message}` })
}
