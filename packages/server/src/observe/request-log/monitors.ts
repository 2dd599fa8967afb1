import { assert } from 'synod/internal/core'
import type { Route, Streaming, StreamHandler, StreamRoute, Unary, UnaryRoute } from 'synod/internal/grpc'
import { refuse } from '../../etcd/failures.ts'
import type { StreamRpc, UnaryRpc } from '../../etcd/rpc-row.ts'
import { rpcAt } from '../../etcd/rpcs.ts'
import { ObservedCall, type CallObserver } from './observed-call.ts'
import { ObservedStream, type StreamObserver } from './observed-stream.ts'

// A monitor, such as the audit log, takes part in three steps. At startup, it returns a hook (`OnCall` or `OnStream`)
// for each RPC that interests it. At each call, the hook may return an observer. The observer then learns how the call
// goes.

/** Called before the handler. Returns undefined to ignore this call. `message` is valid only until it returns. */
export type OnCall = (call: Unary, message: Uint8Array) => CallObserver | undefined
export type OnStream = (call: Streaming) => StreamObserver | undefined

/**
 * Follows calls for one purpose, such as the audit log. Its methods are called once for each RPC, at startup, and
 * return undefined if the monitor has no interest in that RPC.
 */
export interface Monitor {
  calls(rpc: UnaryRpc): OnCall | undefined
  streams?(rpc: StreamRpc): OnStream | undefined
}

/**
 * Lets the monitors observe the routes. A call is wrapped at most once, and not at all if every monitor ignores it.
 *
 * Metrics and the console's request rates are not monitors. They must also count calls that never reach a route, and
 * statuses that the transport sets, so they read the transport's own counters.
 */
export function withMonitors(routes: ReadonlyMap<string, Route>, monitors: readonly Monitor[]): Map<string, Route> {
  const monitored = (path: string, route: Route): Route => {
    const rpc = rpcAt(path)
    if (rpc.kind === 'stream') {
      assert(route.stream !== undefined, 'a stream RPC has a stream route')
      const hooks = monitors.flatMap((monitor) => monitor.streams?.(rpc) ?? [])
      return { stream: (call) => serveStream(route, hooks, call) }
    }

    assert(route.unary !== undefined, 'a unary RPC has a unary route')
    const hooks = monitors.flatMap((monitor) => monitor.calls(rpc) ?? [])
    return { ...route, unary: (call, message) => serveCall(route, hooks, call, message) }
  }
  return new Map([...routes].map(([path, route]) => [path, monitored(path, route)]))
}

/**
 * Lets each monitor decide whether to observe this call. Then runs the handler, unless one of them refuses the call.
 */
function serveCall(route: UnaryRoute, hooks: readonly OnCall[], call: Unary, message: Uint8Array): void {
  // This runs for every request, so the array is allocated only if a monitor is interested.
  let observers: CallObserver[] | undefined
  for (const onCall of hooks) {
    const observer = onCall(call, message)
    if (observer === undefined) continue
    observers ??= []
    observers.push(observer)
  }

  if (observers === undefined) return route.unary(call, message)

  const observed = new ObservedCall(call, observers)
  for (const { refusal } of observers) if (refusal !== undefined) return refuse(observed, refusal)

  try {
    route.unary(observed, message)
  } catch (error) {
    // The transport responds to the exception, but the observers would not see that response.
    observed.reportFailure('internal error', undefined)
    throw error
  }
}

/** The same for a stream. A refused stream has no handler, but its observers still see what arrives. */
function serveStream(route: StreamRoute, hooks: readonly OnStream[], call: Streaming): StreamHandler {
  const observers = hooks.flatMap((onStream) => onStream(call) ?? [])
  const observed = new ObservedStream(call, observers)
  const refusal = observers.find((observer) => observer.refusal !== undefined)?.refusal
  if (refusal !== undefined) refuse(observed, refusal)
  const handler = refusal === undefined ? route.stream(observed) : undefined

  return {
    message: (message) => {
      observed.reportReceived(message)
      handler?.message(message)
    },
    halfClosed: () => handler?.halfClosed?.(),
    writable: () => handler?.writable?.(),
    cancelled: () => handler?.cancelled?.(),
  }
}
