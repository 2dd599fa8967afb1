import { Code, type Route, type Streaming, type StreamHandler, type Unary } from 'synod/internal/grpc'
import { errors } from 'synod/internal/store'
import { TooDeep, TooMany, WireError } from 'synod/internal/wire'
import type { Right } from './auth/access.ts'
import { waitingStream } from './cluster/leader-loss.ts'
import {
  noLeader,
  notForLearners,
  outcomeOf,
  overloadRefusal,
  refuse,
  refuseTooMany,
  serverStopped,
} from './failures.ts'
import type { Status } from './failures.ts'
import type { EtcdParts } from './parts.ts'
import { rpcs } from './rpcs.ts'
import type { Rpc, ServedBy, StreamRpc, UnaryRpc } from './rpc-row.ts'

/**
 * The routes that the transport serves, by gRPC path. Each wraps an RPC's handler in the checks that its row in rpcs.ts
 * specifies. The transport refuses other paths as unimplemented.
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
  const { kind, right, check, reportsRepair, servedBy, handler } = rpc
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
      const refusal = refusalOf(etcd, call, servedBy)
      if (refusal !== undefined) refuse(call, refusal)
      else etcd.access.admit(call, message, admission, handle)
    },
    trailers: (reachedHandler) => outcomeOf(kind, reachedHandler),
    ...(rpc.isSheddable === true && { overloadRefusal }),
  }
}

function streamRoute(etcd: EtcdParts, rpc: StreamRpc): Route {
  const { right, check, servedBy, handler: Handler } = rpc
  const stream = (call: Streaming): StreamHandler => {
    const refusal = refusalOf(etcd, call, servedBy)
    if (refusal !== undefined) {
      refuse(call, refusal)
      // The stream has ended, so its messages are ignored.
      return { message: () => {} }
    }

    etcd.access.keepTokenAlive(call)
    const handler = new Handler(etcd, call)

    // This comes after the constructor, which may start a read of its own. Without a quorum, that read then fails first
    // and ends the stream, before this one resumes it.
    catchUpIfRefused(etcd, call, right)
    // With the `hasleader` metadata, a client asks that its stream end when this member has no leader.
    if (call.metadata('hasleader') === 'true') etcd.leaderLoss.watch(waitingStream(call, handler))

    return {
      message: (message) => {
        const refused = check === 'handler' ? undefined : etcd.access.refusalOf(call, right)
        if (refused !== undefined) {
          refuse(call, refused)
          return handler.cancelled?.()
        }

        try {
          handler.message(message)
        } catch (error) {
          refuseMalformed(rpc, call, error)
          // Release whatever the call has open, such as watches.
          handler.cancelled?.()
        }
      },
      halfClosed: () => handler.halfClosed?.(),
      writable: () => handler.writable?.(),
      cancelled: () => handler.cancelled?.(),
    }
  }

  return { stream }
}

/**
 * Returns why this member does not serve the call now, or undefined if it does. A removed member serves no calls, and a
 * learner serves few. A call with the `hasleader` metadata is refused at once if there is no leader.
 */
function refusalOf(
  { member, leader }: EtcdParts,
  call: Pick<Unary, 'metadata'>,
  servedBy: ServedBy,
): Status | undefined {
  if (member.replica.isRemoved) return { ...serverStopped, reason: 'this member was removed from the cluster' }
  if (servedBy === 'voters' && member.isLearner) return notForLearners

  if (leader.isServing || call.metadata('hasleader') !== 'true') return undefined
  const reason = leader.problem
  return reason === undefined ? noLeader : { ...noLeader, reason }
}

/** A stream's credentials arrive when it opens. If they are refused, catch up first: the user may be new. */
function catchUpIfRefused({ access, member }: EtcdParts, call: Streaming, right: Right): void {
  if (access.refusalOf(call, right) === undefined) return

  call.pause()
  const resume = (): void => call.resume()
  member.read(resume, resume)
}

/** Responds to a malformed request. Rethrows other errors, which are bugs. */
function refuseMalformed(rpc: Rpc, call: Pick<Unary, 'fail'>, error: unknown): void {
  if (error instanceof TooMany) return refuseTooMany(call, error, rpc.tooManyError)
  // `checkTxn` has the same error for a transaction that nests too deep.
  if (error instanceof TooDeep) return refuse(call, errors.tooManyOperations)
  if (!(error instanceof WireError)) throw error
  refuse(call, { code: Code.internal, message: `grpc: error unmarshalling request: ${error.message}` })
}
